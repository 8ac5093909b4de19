---
# A plain playbook that deploys the same files without the collection, for the comparison in rollout.py.
#
# plain_files  a directory of the controller with the agent, its configuration and the systemd units
- name: Deploy host detection without the collection
  hosts: fleet
  become: true
  handlers:
    - name: Reload systemd
      ansible.builtin.systemd_service:
        daemon_reload: true

    - name: Restart the timer
      ansible.builtin.systemd_service:
        name: custodes-detection.timer
        state: restarted
  tasks:
    - name: Create /etc/custodes
      ansible.builtin.file:
        path: /etc/custodes
        state: directory
        owner: root
        group: root
        mode: "0755"

    - name: Create the directory for credentials
      ansible.builtin.file:
        path: /etc/custodes/credentials
        state: directory
        owner: root
        group: root
        mode: "0700"

    - name: Create the directory for state
      ansible.builtin.file:
        path: /var/lib/custodes/detection
        state: directory
        owner: root
        group: root
        mode: "0700"

    - name: Create the directory for logs
      ansible.builtin.file:
        path: /var/log/security
        state: directory
        owner: root
        group: root
        mode: "0700"

    - name: Copy the agent
      ansible.builtin.copy:
        src: "{{ plain_files }}/custodes"
        dest: /usr/local/bin/custodes
        owner: root
        group: root
        mode: "0755"

    - name: Write the configuration
      ansible.builtin.template:
        src: "{{ plain_files }}/detect.json"
        dest: /etc/custodes/detect.json
        owner: root
        group: root
        mode: "0600"

    - name: Write the credential
      ansible.builtin.copy:
        content: "{{ plain_token }}"
        dest: /etc/custodes/credentials/webhook
        owner: root
        group: root
        mode: "0600"
      no_log: true

    - name: Write the service
      ansible.builtin.template:
        src: "{{ plain_files }}/custodes-detection.service"
        dest: /etc/systemd/system/custodes-detection.service
        owner: root
        group: root
        mode: "0644"
      notify: Reload systemd

    - name: Write the timer
      ansible.builtin.template:
        src: "{{ plain_files }}/custodes-detection.timer"
        dest: /etc/systemd/system/custodes-detection.timer
        owner: root
        group: root
        mode: "0644"
      notify:
        - Reload systemd
        - Restart the timer

    - name: Run the handlers before the timer starts
      ansible.builtin.meta: flush_handlers

    - name: Enable and start the timer
      ansible.builtin.systemd_service:
        name: custodes-detection.timer
        state: started
        enabled: true

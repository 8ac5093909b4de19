---
- name: Remove host detection
  ansible.builtin.import_playbook: ../../../playbooks/deploy_host_detection.yml
  vars:
    host_detection_hosts: app-1
    host_detection_state: absent

- name: Check the remaining files
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: List the remaining files
      ansible.builtin.include_tasks: ../tasks/list_remaining_files.yml

    - name: Check the alert log
      ansible.builtin.stat:
        path: /var/log/security/alerts.log
      register: log

    - name: Verify that only the logs and the state are left
      ansible.builtin.assert:
        that:
          - remaining_files.stdout_lines | reject('match', '/var/(log/security|lib/custodes)/') | length == 0
          - log.stat.exists and log.stat.size > 0
        fail_msg: "{{ remaining_files.stdout }}"

# Host detection is still installed on app-2, while app-1 has only the data.
- name: Remove host detection with its data
  ansible.builtin.import_playbook: ../../../playbooks/deploy_host_detection.yml
  vars:
    host_detection_hosts: fleet
    host_detection_state: absent
    host_detection_purge: true

- name: Check that no file remains
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: List the remaining files
      ansible.builtin.include_tasks: ../tasks/list_remaining_files.yml

    - name: Verify that no file is left
      ansible.builtin.assert:
        that: remaining_files.stdout_lines | length == 0
        fail_msg: "{{ remaining_files.stdout }}"

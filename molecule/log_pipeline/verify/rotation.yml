---
- name: Rotate a file while Fluent Bit is stopped
  hosts: app-1
  gather_facts: false
  become: true
  vars:
    fluent_bit_secrets:
      PRIMARY_TOKEN: "{{ lab_tokens.second }}"
      SECONDARY_TOKEN: "{{ lab_tokens.second }}"
  tasks:
    - name: Configure a rotation to a name that the input matches
      ansible.builtin.copy:
        content: "/var/log/app/rotated.log {\n  dateext\n  extension .log\n}\n"
        dest: /etc/logrotate.conf
        mode: "0644"

    - name: Deploy Fluent Bit
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit

    - name: Stop Fluent Bit
      ansible.builtin.systemd_service:
        name: fluent-bit
        state: stopped

    - name: Create the log file
      ansible.builtin.copy:
        content: ""
        dest: /var/log/app/rotated.log
        mode: "0644"

    - name: Log a line
      custodes.security_dr._call:
        on_host: logs.tasks.write_marker
        file: /var/log/app/rotated.log
      register: __marker

    - name: Rename the file as logrotate would
      ansible.builtin.command: mv /var/log/app/rotated.log /var/log/app/rotated-20260101.log
      changed_when: true

    - name: Start Fluent Bit
      ansible.builtin.systemd_service:
        name: fluent-bit
        state: started

    - name: Search for the line in both backends
      custodes.security_dr._call:
        on_host: logs.tasks.find_marker
        marker: "{{ __marker.marker }}"
        since: "{{ __marker.time }}"
        backends: "{{ lab_backends }}"
        wait: 30
      delegate_to: localhost
      become: false

    - name: Check that the line was read through the link of the unit's script
      ansible.builtin.command: grep -q '{{ __marker.marker }}.*\.rotated\.\|\.rotated\..*{{ __marker.marker }}' /var/lib/fluent-bit/local/all.log
      changed_when: false

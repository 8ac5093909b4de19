---
- name: Kill the log stores and Fluent Bit while a program logs
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Start logging before the outage of both log stores
      ansible.builtin.include_tasks: ../tasks/start_writer.yml
      vars:
        log_run_name: both-down

    - name: Kill both log stores
      ansible.builtin.command: systemctl kill --signal=KILL log-store
      delegate_to: "{{ item }}"
      loop: "{{ groups['log_stores'] }}"
      run_once: true
      changed_when: true

    - name: Continue the outage for 12 seconds
      ansible.builtin.pause:
        seconds: 12

    - name: Start both log stores
      ansible.builtin.systemd_service:
        name: log-store
        state: started
      delegate_to: "{{ item }}"
      loop: "{{ groups['log_stores'] }}"
      run_once: true

    - name: Verify that the outage lost no line
      ansible.builtin.include_tasks: ../tasks/verify_delivery.yml
      vars:
        log_run_name: both-down

    - name: Start logging before Fluent Bit is killed
      ansible.builtin.include_tasks: ../tasks/start_writer.yml
      vars:
        log_run_name: killed

    - name: Read the process ID before the kill
      ansible.builtin.systemd_service:
        name: fluent-bit
        enabled: true
      register: __before

    - name: Kill Fluent Bit
      ansible.builtin.command: systemctl kill --signal=KILL fluent-bit
      changed_when: true

    - name: Wait until systemd has restarted Fluent Bit
      ansible.builtin.systemd_service:
        name: fluent-bit
        enabled: true
      register: __after
      until: __after.status.MainPID not in ['0', __before.status.MainPID]
      retries: 10
      delay: 1

    - name: Continue to log for 3 seconds
      ansible.builtin.pause:
        seconds: 3

    - name: Verify that the restart lost no line
      ansible.builtin.include_tasks: ../tasks/verify_delivery.yml
      vars:
        log_run_name: killed

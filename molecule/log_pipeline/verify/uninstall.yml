---
- name: Remove the pipeline while lines wait for a backend
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Kill the secondary log store
      ansible.builtin.command: systemctl kill --signal=KILL log-store
      delegate_to: loki
      run_once: true
      changed_when: true

    - name: Start logging before the removal
      ansible.builtin.include_tasks: ../tasks/start_writer.yml
      vars:
        log_run_name: removed

    - name: Count the lines in the local file
      ansible.builtin.command: wc -l /var/lib/fluent-bit/local/all.log
      changed_when: false
      register: __before

    - name: Remove the pipeline
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_state: absent

    - name: Check that Fluent Bit is stopped and its configuration removed
      ansible.builtin.command: "{{ item }}"
      changed_when: false
      failed_when: __removal_check.rc == 0
      register: __removal_check
      loop:
        - systemctl is-active fluent-bit
        - systemctl is-active custodes-dead-letters.timer
        - ls /etc/fluent-bit/custodes.yaml
        - ls /etc/fluent-bit/custodes.env
        - ls /etc/systemd/system/fluent-bit.service

    - name: Read the queues and the local file
      ansible.builtin.command: "{{ item }}"
      changed_when: false
      loop:
        - find /var/lib/fluent-bit/storage -name *.flb -size +0
        - wc -l /var/lib/fluent-bit/local/all.log
      register: __remaining_files

    - name: Check that the queues and the local file still exist
      ansible.builtin.assert:
        that:
          - __remaining_files.results[0].stdout_lines | length > 0
          - (__remaining_files.results[1].stdout.split()[0] | int) >= (__before.stdout.split()[0] | int) > 0
        quiet: true

- name: Deploy the pipeline again
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Start the secondary log store
      ansible.builtin.systemd_service:
        name: log-store
        state: started
      delegate_to: loki
      run_once: true

    - name: Deploy Fluent Bit
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_secrets:
          PRIMARY_TOKEN: "{{ lab_tokens.second }}"
          SECONDARY_TOKEN: "{{ lab_tokens.second }}"

    - name: Verify that all lines arrive, including those written while Fluent Bit was stopped
      ansible.builtin.include_tasks: ../tasks/verify_delivery.yml
      vars:
        log_run_name: removed

---
- name: Take over the pipeline of the operator
  hosts: app-1
  gather_facts: false
  become: true
  vars:
    own_command: "{{ fluent_bit_binary }} -c /etc/fluent-bit/own.conf"
    drop_in: /etc/systemd/system/fluent-bit.service.d/own.conf
  tasks:
    - name: Remove the pipeline of the collection
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_state: absent

    - name: Start the operator's own Fluent Bit
      ansible.builtin.raw: |
        set -e
        printf '[INPUT]\n  Name tail\n  Path /var/log/own.log\n[OUTPUT]\n  Name stdout\n' > /etc/fluent-bit/own.conf
        printf '[Service]\nExecStart={{ own_command }}\n' > /etc/systemd/system/fluent-bit.service
        systemctl daemon-reload
        systemctl start fluent-bit
      changed_when: true

    - name: Preview the deployment
      custodes.security_dr.fluent_bit_config:
        inputs: "{{ fluent_bit_inputs }}"
        primary: "{{ fluent_bit_primary | combine({'ca_file': lab_ca_on_host}) }}"
        secondary: "{{ fluent_bit_secondary }}"
        secrets: "{{ fluent_bit_secrets }}"
        queue_max_bytes: "{{ fluent_bit_queue_max_bytes }}"
        outage_seconds: 60
        binary: "{{ fluent_bit_binary }}"
        unit: "[Service]\nExecStart={{ fluent_bit_binary }} -c /etc/fluent-bit/custodes.yaml\n"
      check_mode: true
      register: __preview
      failed_when: "'inputs stop: tail (/var/log/own.log). These outputs stop: stdout.' not in __preview.warnings | join"

    - name: Deploy over the operator's pipeline
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit

    - name: Check that the operator's files are kept
      ansible.builtin.raw: test -s /etc/fluent-bit/own.conf && grep own.conf /etc/fluent-bit/fluent-bit.service.orig
      changed_when: false

    - name: Start the operator's configuration with a drop-in
      ansible.builtin.raw: |
        set -e
        mkdir -p {{ drop_in | dirname }}
        printf '[Service]\nExecStart=\nExecStart={{ own_command }}\n' > {{ drop_in }}
        systemctl daemon-reload
        systemctl restart fluent-bit
      changed_when: true

    - name: Check that the role names the drop-in
      ansible.builtin.include_tasks: ../tasks/expect_rejection.yml
      vars:
        valid_primary: {type: opensearch, host: opensearch, port: 3443}
        invalid_case: {name: a drop-in, secondary: {type: loki, host: loki, port: 3443}, error: "{{ drop_in }} overrides ExecStart"}

    - name: Remove the drop-in
      ansible.builtin.file:
        path: "{{ drop_in }}"
        state: absent

    - name: Deploy without a change of any file
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit

    - name: Check that Fluent Bit runs the configuration of the collection
      ansible.builtin.raw: grep -c custodes.yaml /proc/$(systemctl show --value --property=MainPID fluent-bit)/cmdline
      changed_when: false

---
- name: Take over the pipeline of the operator
  hosts: app-1
  gather_facts: false
  become: true
  vars:
    own_command: "{{ fluent_bit_binary }} -c /etc/fluent-bit/own.conf"
    drop_in: /etc/systemd/system/fluent-bit.service.d/own.conf
    read_service: |
      systemctl show --property=ActiveState,UnitFileState fluent-bit
      tr '\0' ' ' < /proc/$(systemctl show --value --property=MainPID fluent-bit)/cmdline
      stat --format='%n %a %U' /etc/systemd/system/fluent-bit.service /etc/fluent-bit/*
      cat /etc/systemd/system/fluent-bit.service /etc/fluent-bit/own.conf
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
        printf '[Service]\nExecStart={{ own_command }}\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/fluent-bit.service
        systemctl daemon-reload
        systemctl enable --now fluent-bit
      changed_when: true

    - name: Read the operator's service
      ansible.builtin.raw: "{{ read_service }}"
      changed_when: false
      register: __own

    - name: Deploy without the operator's consent
      block:
        # The hosts have no such package, so only a risk before the installation gives the expected message.
        - name: Deploy with the package
          ansible.builtin.include_role:
            name: custodes.security_dr.fluent_bit
          vars:
            fluent_bit_install: true

        - name: Fail if the role has replaced the service
          ansible.builtin.fail:
            msg: The role has not stopped.
      rescue:
        - name: Check that the refusal names the pipeline and the setting
          ansible.builtin.assert:
            that:
              - "'inputs stop: tail (/var/log/own.log). These outputs stop: stdout.' in ansible_failed_result.msg"
              - "'-e custodes_accept_risks=replace_fluent_bit' in ansible_failed_result.msg"
            fail_msg: "{{ ansible_failed_result.msg | default(ansible_failed_result) }}"
            quiet: true

    - name: Check that the refusal has changed nothing
      ansible.builtin.raw: "{{ read_service }}"
      changed_when: false
      register: __refused
      failed_when: __refused.stdout != __own.stdout

    - name: Deploy over the operator's pipeline
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars: &accepted
        custodes_accept_risks: [replace_fluent_bit]

    - name: Deploy again, which needs no consent
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit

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
      vars: *accepted

    - name: Check that Fluent Bit runs the configuration of the collection
      ansible.builtin.raw: grep -c custodes.yaml /proc/$(systemctl show --value --property=MainPID fluent-bit)/cmdline
      changed_when: false

    - name: Remove the pipeline that has replaced the operator's
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_state: absent

    - name: Check that the operator's service is as it was
      ansible.builtin.raw: "{{ read_service }}"
      changed_when: false
      register: __restored
      failed_when: __restored.stdout != __own.stdout

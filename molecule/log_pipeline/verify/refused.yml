---
- name: Deploy options that would lose lines
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    valid_primary: {type: opensearch, host: opensearch, port: 3443, user: fluent-bit, ca_file: "{{ lab_ca_on_host }}", token_env: PRIMARY_TOKEN}
    # A part of the expected message for each case.
    cases:
      - {name: an unknown type, secondary: {type: gopher, host: loki, port: 3443}, error: "has the unknown type 'gopher'"}
      - {name: a missing token, secondary: {type: loki, host: loki, port: 3443, token_env: NOT_GIVEN}, error: "NOT_GIVEN, which is not set"}
      - {name: the same backend twice, secondary: {type: loki, host: "{{ hostvars['opensearch'].ansible_host }}", port: 3443}, error: have the same address}
      - {name: a missing CA file, secondary: {type: loki, host: loki, port: 3443, ca_file: /etc/ssl/no-such.pem}, error: /etc/ssl/no-such.pem}
      - {name: an invalid label, secondary: {type: loki, host: loki, port: 3443, labels: {no-label: x}}, error: "label 'no-label'"}
      - {name: the push path of Loki, secondary: {type: http, host: loki, port: 3443, uri: /loki/api/v1/push}, error: Use the loki type}
  tasks:
    - name: Read the state before the refused deployments
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Remember the state
      ansible.builtin.set_fact:
        before: "{{ state }}"

    - name: Check that each case is refused
      ansible.builtin.include_tasks: ../tasks/expect_rejection.yml
      loop: "{{ cases }}"
      loop_control:
        loop_var: invalid_case
        label: "{{ invalid_case.name }}"

    - name: Read the state after the refused deployments
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that nothing was changed
      ansible.builtin.assert:
        that: state == before
        fail_msg: "{{ before }}, then {{ state }}"
        quiet: true

- name: Deploy valid options that prevent Fluent Bit from starting
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Deploy a configuration that does not start
      block:
        - name: Deploy Fluent Bit with the metrics port of another service
          ansible.builtin.include_role:
            name: custodes.security_dr.fluent_bit
          vars:
            fluent_bit_metrics_port: 22

        - name: Fail if the role accepted the port
          ansible.builtin.fail:
            msg: The role accepted a Fluent Bit without metrics.
      rescue:
        - name: Check that the error names the cause and that the files were restored
          ansible.builtin.assert:
            that:
              - "'does not serve metrics for both outputs' in ansible_failed_result.msg"
              - "'The previous files were restored' in ansible_failed_result.msg"
            fail_msg: "{{ ansible_failed_result.msg | default(ansible_failed_result) }}"
            quiet: true

    - name: Read the state after the rollback
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that Fluent Bit was restarted with the previous configuration
      ansible.builtin.assert:
        that:
          - state.files == before.files
          - state.process not in ['0', before.process]
        fail_msg: "{{ before }}, then {{ state }}"
        quiet: true

- name: Verify the log delivery after the rollback
  ansible.builtin.import_playbook: ../../../playbooks/prove_log_pipeline.yml
  vars:
    log_pipeline_hosts: apps

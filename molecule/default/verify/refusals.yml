---
- name: Deploy invalid configurations
  hosts: vault[0]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Read the file timestamps before the refused changes
      ansible.builtin.raw: &state stat --format='%n %.9Z' /etc/vault.d/vault.hcl /run/vault.started
      changed_when: false
      register: before

    - name: Verify that the role refuses an unknown KMS key
      vars:
        vault_server_seal_options:
          region: "{{ lab_aws.AWS_REGION }}"
          endpoint: "{{ lab_aws.AWS_ENDPOINT_URL }}"
          kms_key_id: 00000000-0000-0000-0000-000000000000
      block:
        - name: Run the role with an unknown KMS key
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_server

        - name: Record that the role accepted the KMS key
          ansible.builtin.set_fact:
            accepted: kms_key_id
      rescue:
        - name: Check that the error names the cause in the KMS
          ansible.builtin.assert:
            that:
              - "'NotFoundException' in ansible_failed_result.msg"
              - "'was not touched' in ansible_failed_result.msg"

    - name: Verify that the role refuses a node ID that differs from the ID in the Raft data
      vars:
        vault_server_node_id: another-node
      block:
        - name: Run the role with another node ID
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_server

        - name: Record that the role accepted the node ID
          ansible.builtin.set_fact:
            accepted: node_id
      rescue:
        - name: Check that the error names the node ID in the Raft data
          ansible.builtin.assert:
            that: >-
              (".hcl is '" ~ inventory_hostname ~ "'") in ansible_failed_result.msg

    - name: Verify that the role refuses to remove the seal
      vars:
        vault_server_seal_type: shamir
        vault_server_environment: {}
      block:
        - name: Run the role without the variables of the seal
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_server

        - name: Record that the role removed the seal
          ansible.builtin.set_fact:
            accepted: seal
      rescue:
        - name: Check that the error names the seal
          ansible.builtin.assert:
            that: "'the seal awskms' in ansible_failed_result.msg"

    - name: Read the file timestamps after the refused changes
      ansible.builtin.raw: *state
      changed_when: false
      register: after

    - name: Check that the role changed nothing
      ansible.builtin.assert:
        that:
          - accepted is not defined
          - before.stdout == after.stdout

- name: Verify that the cluster is available
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Check that every node is available
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ groups['vault'] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
        ca_cert: "{{ lab_ca_file }}"
        wait_for: serving
        wait_timeout: 0

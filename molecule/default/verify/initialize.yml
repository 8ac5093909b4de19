---
- name: Initialize the cluster and write the canary
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    nodes: "{{ groups['vault'] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
    api: "{{ nodes | first }}/v1"
    root: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
  module_defaults:
    group/custodes.security_dr.vault:
      ca_cert: "{{ lab_ca_file }}"
    ansible.builtin.uri:
      ca_path: "{{ lab_ca_file }}"
      headers:
        X-Vault-Token: "{{ root }}"
      body_format: json
      status_code: [200, 204]
  tasks:
    - name: Initialize the cluster
      custodes.security_dr.vault_operator_init:
        url: "{{ nodes | first }}"
        key_shares: 3
        key_threshold: 2
        output_file: "{{ lab_directory }}/init.json"

    # By default, a new node votes only after it was stable for 10 seconds.
    - name: Reduce the stabilization time of Raft nodes to one second
      ansible.builtin.uri:
        url: "{{ api }}/sys/storage/raft/autopilot/configuration"
        method: POST
        body: {server_stabilization_time: 1s}
      register: configured
      # Vault refuses the request until the first node is the leader.
      until: configured.status == 204
      retries: 30
      delay: 1

    - name: Wait until the cluster tolerates the loss of a node
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ nodes }}"
        token: "{{ root }}"
        wait_for: redundant

    - name: Enable the KV secrets engine
      ansible.builtin.uri:
        url: "{{ api }}/sys/mounts/secret"
        method: POST
        # Status 400 means that the mount already exists from an earlier verify run.
        status_code: [204, 400]
        body:
          type: kv
          options: {version: "2"}

    - name: Write the canary
      ansible.builtin.uri:
        url: "{{ api }}/secret/data/dr/canary"
        method: POST
        body:
          data: {value: "{{ lab_kms_key_id }}"}
      register: written
      # Vault upgrades a new mount to version 2 in the background.
      until: written.status == 200
      retries: 20
      delay: 1

    - name: Create the login of the restore test
      ansible.builtin.uri:
        url: "{{ api }}/{{ item.key }}"
        method: POST
        body: "{{ item.value }}"
        status_code: [204, 400]
      loop: "{{ requests | dict2items }}"
      vars:
        requests:
          sys/auth/approle: {type: approle}
          sys/policies/acl/restore-test: {policy: 'path "secret/data/dr/*" { capabilities = ["read"] }'}
          auth/approle/role/restore-test: {role_id: restore-test, token_policies: restore-test, secret_id_bound_cidrs: 192.0.2.1/32}

    - name: Issue the secret ID of the restore test
      ansible.builtin.uri:
        url: "{{ api }}/auth/approle/role/restore-test/secret-id"
        method: POST
      register: restore_login

---
# Takes a verified snapshot of a Vault cluster immediately.
#
#   ansible-playbook -i inventory custodes.security_dr.snapshot_vault -e vault_snapshot_dest=/var/backups/vault/
#
# Its variables are in docs/reference/playbook-variables.md#snapshot_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: snapshot_vault
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      when: hostvars['localhost'].vault_snapshot_nodes is undefined

- name: Take a Vault snapshot
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_snapshot_hosts: "{{ groups[hostvars['localhost'].__vault_sites.group | default('vault')] | default([]) }}"
    __vault_snapshot_pod_urls: "{{ __vault_snapshot_pods.urls | default([]) }}"
    __vault_snapshot_addr: "{{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'url') }}"
    __vault_snapshot_nodes: >-
      {{ vault_snapshot_nodes | default(__vault_snapshot_pod_urls or __vault_snapshot_hosts | map('extract', hostvars, 'vault_api_addr') | list
      or [__vault_snapshot_addr] | select | list) }}
    __vault_snapshot_connection:
      ca_cert: >-
        {{ vault_snapshot_ca_cert | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert'), true)
        | custodes.security_dr.controller_path | default(omit, true) }}
      cert_auth_public_key: >-
        {{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'cert_auth_public_key')
        | custodes.security_dr.controller_path | default(omit, true) }}
      cert_auth_private_key: >-
        {{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'cert_auth_private_key')
        | custodes.security_dr.controller_path | default(omit, true) }}
      tls_server_name: "{{ vault_recovery_tls_server_name | default(omit, true) }}"
      resolve: "{{ vault_recovery_resolve | default(omit, true) }}"
      kubernetes: >-
        {{ vault_recovery_kubernetes | default({}) | custodes.security_dr._call('inputs.pods.pods', vault_kubernetes | default(''))
        | default(omit, true) }}
    __vault_snapshot_options: >-
      {{ __vault_snapshot_connection | combine(vault_snapshot_auth | default({})
      | custodes.security_dr._call('inputs.paths.controller_connection', environment=false)) }}
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_snapshot_options }}"
  tasks:
    - name: Find the pods if Vault runs in Kubernetes
      custodes.security_dr._call:
        on_controller: inputs.pods.list_urls
        kubernetes: "{{ __vault_snapshot_connection.kubernetes }}"
      register: __vault_snapshot_pods
      when: vault_recovery_kubernetes | default({}) | custodes.security_dr._call('inputs.pods.pods', vault_kubernetes | default('')) | length > 0

    - name: Read the state of every node
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ __vault_snapshot_nodes }}"
      # The token may have only one use, which the snapshot needs.
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_snapshot_options | dict2items | rejectattr('key', 'match', 'token') | items2dict }}"
      register: __vault_snapshot_cluster

    - name: Fail if no node is serving requests
      ansible.builtin.fail:
        msg: >-
          Cannot take a snapshot: no node is serving requests
          ({{ __vault_snapshot_cluster.nodes | map(attribute='url') | zip(__vault_snapshot_states) | map('join', ' is ') | join(', ') }}).
          Nothing was written. Repair or unseal a node, then run the playbook again.
      vars:
        __vault_snapshot_states: "{{ __vault_snapshot_cluster.nodes | map(attribute='state') | map('default', 'unreachable', true) }}"
      when: __vault_snapshot_cluster.nodes | selectattr('serving') | length == 0

    - name: Take a snapshot from the leader and verify it
      custodes.security_dr.vault_raft_snapshot:
        # The active node (HTTP 200) comes first, because a standby may name a load balancer as its leader.
        url: "{{ (__vault_snapshot_cluster.nodes | selectattr('serving') | sort(attribute='http_status') | first).url }}"
        dest: "{{ vault_snapshot_dest | custodes.security_dr.controller_path }}"
        max_age: "{{ vault_snapshot_max_age | default(0) }}"
        accept_flagged: "{{ vault_snapshot_accept_flagged | default(false) }}"
        log_key: >-
          {{ [vault_recovery_store | default([]), vault_store | default([])] | custodes.security_dr._call('inputs.stores.log_key') | default(omit, true) }}
      register: __vault_snapshot_result

    - name: Show the snapshot
      ansible.builtin.debug:
        msg:
          - "{{ __vault_snapshot_result.path }}, {{ 'new' if __vault_snapshot_result is changed else 'existing, still recent enough' }}"
          - "verified, Raft index {{ __vault_snapshot_result.index }}, {{ __vault_snapshot_result.size }} bytes"
          - "keys: {{ __vault_snapshot_result.key_counts }}"
      when: not ansible_check_mode or __vault_snapshot_result is not changed

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

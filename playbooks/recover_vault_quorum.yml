---
# Recover a Vault cluster that has permanently lost a majority of its nodes. At least one node must still have its data.
# Runbook: docs/runbooks/disasters/vault-quorum-lost.md
#
#   ansible-playbook -i inventory custodes.security_dr.recover_vault_quorum -e '{"vault_quorum_lost": ["vault-2", "vault-3"]}'
#
# The inventory group `vault` must contain every node of the cluster, with its vault_api_addr. If vault_quorum_lost is
# not set, the playbook changes nothing and lists the nodes that do not respond. The recovery makes the data of the
# survivors authoritative and discards writes that were not replicated to them. The lost nodes must never start again
# with their old data. If the playbook is interrupted, run it again to resume. The options are in
# roles/vault_quorum/meta/argument_specs.yml. The options for the key shares, the login and the canaries are the same as
# for recover-vault.yml. For Vault in Kubernetes, set vault_recovery_kubernetes instead of the inventory, and name the lost
# pods: see docs/guides/kubernetes.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      ansible.builtin.import_tasks: tasks/check_limit.yml
      tags: always
      vars:
        __check_limit_any_host_in: [localhost]
        __check_limit_all_hosts_in: "{{ ['vault'] | select('in', groups) | list }}"

- name: Step 1 - Read the Raft data of every node
  hosts: "{{ groups['vault'] | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  ignore_unreachable: true
  tasks:
    - name: Read the Raft peers
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: read_raft_data
      when: hostvars['localhost'].vault_recovery_kubernetes | default({}) | length == 0

- name: Step 2 - Check that the quorum is lost and plan the recovery
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: &controller
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults: &connection
    group/custodes.security_dr.vault:
      ca_cert: >-
        {{ vault_recovery_ca_cert | default(lookup('ansible.builtin.env', 'BAO_CACERT', default=lookup('ansible.builtin.env', 'VAULT_CACERT')), true)
        | custodes.security_dr.controller_path | default(omit, true) }}
      tls_server_name: "{{ vault_recovery_tls_server_name | default(omit, true) }}"
      resolve: "{{ vault_recovery_resolve | default(omit, true) }}"
      cert_auth_public_key: "{{ vault_recovery_auth.cert_auth_public_key | default(omit, true) }}"
      cert_auth_private_key: "{{ vault_recovery_auth.cert_auth_private_key | default(omit, true) }}"
      kubernetes: "{{ __vault_recovery_pods.kubernetes | default(omit) }}"
      namespace: ""
  tasks:
    - name: Find the pods if Vault runs in Kubernetes
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: find_pods
        rolespec_validate: false

    - name: Run the preflight checks
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: preflight

- name: Lock the nodes
  # Ansible warns about a group that does not exist. In that case, the play uses the pattern '!all', which matches no host.
  hosts: "{{ ['vault_quorum_survivors', 'vault_quorum_to_reset', 'vault_quorum_to_rejoin'] | select('in', groups | default([])) | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  ignore_unreachable: true
  tasks:
    - name: Lock the node so that no other controller can start a recovery
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: lock
        rolespec_validate: false
      vars: &lock
        __vault_recovery_directory: "{{ __vault_recovery_holder.directory }}"
        __vault_recovery_holder: "{{ hostvars['localhost'].__vault_quorum_run.holder }}"
        __vault_recovery_lock_hosts: ["{{ inventory_hostname }}"]

- name: Fail if another controller is recovering this cluster
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Check the node locks
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: check_locks
        rolespec_validate: false
      vars: *lock
      when: __vault_quorum_plan.action != 'nothing'

    - name: Check the cluster again, now that it is locked
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: recheck
        rolespec_validate: false
      vars: *lock
      when: __vault_quorum_plan.action == 'recover'

- name: Step 3 - Move the data of the lost nodes aside
  hosts: "{{ groups['vault_quorum_to_reset'] | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Stop Vault on the lost node and move its data aside
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: move_data

- name: Step 4 - Create a cluster of the survivors
  hosts: "{{ groups['vault_quorum_survivors'] | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Stop Vault on the survivors, copy their data aside, write peers.json, and start Vault
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: write_peers

- name: Step 5 - Wait until the survivors serve requests
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Create a cluster of the surviving pods if Vault runs in Kubernetes
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: write_pod_peers
      when: __vault_quorum_in_pods and __vault_quorum_plan.action == 'recover'

    - name: Unseal the survivors if the seal is Shamir, and wait for a leader
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: wait_for_leader
      when: not ansible_check_mode and __vault_quorum_plan.action != 'nothing'

- name: Step 6 - Rejoin the lost nodes with empty data directories
  hosts: "{{ groups['vault_quorum_to_rejoin'] | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  # Start one node at a time. If a node starts with its old data, the playbook stops that node before it starts the next one.
  # Two nodes with old data could otherwise form a quorum.
  serial: 1
  tasks:
    - name: Start Vault on the lost node, and check that it uses the empty directory
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: join

- name: Step 7 - Read the canaries on every node, wait until the cluster is fault-tolerant, and write the record
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Verify the recovered cluster and write the record
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_quorum
        tasks_from: verify
      when: not ansible_check_mode and __vault_quorum_plan.action != 'nothing'

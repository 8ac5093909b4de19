---
# Recovers a lost Vault cluster from a Raft snapshot.
#
#   ansible-playbook -i inventory custodes.security_dr.recover_vault -e vault_recovery_snapshot=/var/backups/vault/
#
# To restore from a store, set vault_recovery_store in the inventory or a variables file, and pass -e
# vault_recovery_snapshot=latest.
#
# Before you start, Vault must be running on every node, with an empty data directory. To replace a cluster that holds data, name
# that cluster in vault_recovery_confirm. The nodes need nothing but Vault: the playbook uses Vault's API from the
# controller. If the nodes are in the inventory, the playbook also connects to them. It then locks the nodes, so that
# no other controller can start a recovery. It also reads the free disk space, checks whether the source cluster still runs, and
# restarts Vault if the restore requires it. For Vault in Kubernetes, set vault_recovery_kubernetes instead: see
# docs/guides/vault-on-kubernetes.md.
#
# If the playbook fails or is killed, run it again to resume where it stopped.
# --check shows the plan and changes nothing. The options are in roles/vault_recovery/meta/argument_specs.yml.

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

- name: Start the recovery, or resume the previous run
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  tasks:
    - name: Find the pods if Vault runs in Kubernetes
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: find_pods
        rolespec_validate: false

    - name: Lock the recovery directory and open the journal
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: begin

- name: Lock the nodes and read their free disk space
  # Ansible warns about a group that does not exist. In that case, the play uses the pattern '!all', which matches no host.
  hosts: "{{ groups['vault'] | default('!all', true) }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  ignore_unreachable: true
  tasks:
    - name: Lock the node so that no other controller can start a recovery
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: lock
        rolespec_validate: false

- name: Recover Vault
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    ansible_pipelining: true
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_recovery_connection }}"
  tasks:
    - name: Fail if another controller is recovering this cluster
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: check_locks
        rolespec_validate: false

    - name: Run the recovery and clean up
      block:
        - name: Step 1 - Choose the snapshot
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: choose_snapshot
            rolespec_validate: false

        - name: Step 2 - Check the cluster and plan the recovery
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: preflight
            rolespec_validate: false

        - name: Run the recovery steps, except in check mode
          when: not ansible_check_mode and __vault_recovery_plan.action != 'nothing'
          block:
            - name: Step 3 - Initialize a temporary cluster on fresh nodes
              ansible.builtin.import_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: initialize
                rolespec_validate: false
              when: __vault_recovery_plan.action in ['initialize', 'continue']

            - name: Step 3 - Take a safety snapshot of a cluster that holds data
              ansible.builtin.include_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: safety_snapshot
                rolespec_validate: false
              when: __vault_recovery_plan.action == 'replace'

            - name: Step 4 - Restore the snapshot on the leader
              ansible.builtin.import_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: restore
                rolespec_validate: false
              when: __vault_recovery_plan.action != 'verify'

            - name: Step 4 - Restart Vault on all nodes if the restore requires it
              ansible.builtin.include_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: restart
                rolespec_validate: false
              when: __vault_recovery_plan.action == 'verify' or __vault_recovery_restart_reason | length > 0

            # If the cluster uses auto-unseal and canaries are set, this step is not needed, because step 6 reads the
            # canaries on every node.
            - name: Step 5 - Unseal every node and wait until it serves requests
              ansible.builtin.include_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: unseal
                rolespec_validate: false
              when: __vault_recovery_plan.seal_type == 'shamir' or vault_recovery_canaries | length == 0

            - name: Step 6 - Read the canaries on every node and wait until the cluster is fault-tolerant
              ansible.builtin.import_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: verify
                rolespec_validate: false

            - name: Step 7 - Write the recovery record
              ansible.builtin.import_role:
                name: custodes.security_dr.vault_recovery
                tasks_from: finish
                rolespec_validate: false

        - name: Delete the progress file journal.json if the cluster is already recovered
          custodes.security_dr.vault_recovery_record:
            state: discarded
            directory: "{{ __vault_recovery_run.holder.directory }}"
          when: __vault_recovery_plan.action == 'nothing'

      rescue:
        - name: Record the failed recovery and report the error
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: fail
            rolespec_validate: false

      always:
        - name: Revoke the root tokens that this recovery generated
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: revoke
            rolespec_validate: false

        - name: Unlock the nodes
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: unlock
            rolespec_validate: false

---
# Recovers a lost Vault cluster from a Raft snapshot.
#
#   ansible-playbook -i inventory custodes.security_dr.recover_vault -e vault_store=s3://BUCKET/prod
#
# The playbook restores the latest snapshot, and asks for the key shares or a token if it needs them. To restore another
# snapshot, set vault_recovery_snapshot to its name, its time or its path.
#
# In a recovery kit, the playbook first installs the saved servers if the hosts are blank, or the saved Helm release if the
# StatefulSet is missing. If you answer that the nodes replace production, it also restarts the backups, and updates the kit.
# See docs/runbooks/disasters/vault-lost.md.
#
#   ansible-playbook -i new-hosts recover-vault.yml
#
# Otherwise, Vault must be running on every node, with an empty data directory. To replace a cluster that holds data, type
# yes, or name it in vault_recovery_confirm. The nodes need nothing but Vault: the playbook uses Vault's API from the
# controller. If the nodes are in the inventory, the playbook also connects to them. It then locks the nodes, so that
# no other controller can start a recovery. It also reads the free disk space, checks whether the source cluster still runs, and
# writes the data directories of empty nodes, unless vault_recovery_method is api. For Vault in Kubernetes, set
# vault_kubernetes instead: see docs/guides/kubernetes.md.
#
# With a second site, the playbook recovers the active site, and the other site must be stopped.
#
# If the playbook fails or is killed, run it again to resume where it stopped.
# --check shows the plan and changes nothing. The options are in roles/vault_recovery/meta/argument_specs.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_vault
        needs_nodes: true
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        # Step 1 does that, and asks about an old kit.
        __kit_store_old_kit: unchecked

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        # A copy on other nodes does not concern the sites.
        __active_site_strict: "{{ not hostvars['localhost'].vault_recovery_nodes | default([]) }}"
        __active_site_alone: "{{ __active_site_strict }}"

# plugins/module_utils/vault/recovery/restore/decide.py decides what each step does. The steps run on the first host, localhost.
- name: Recover Vault
  hosts: >-
    {{ (['localhost'] + [hostvars['localhost'].__vault_sites.group | default('vault')] | select('in', groups) | list)
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Run the recovery
      block:
        - name: Step 1 - Choose the snapshot
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: begin
          run_once: true # noqa: run-once[task]

        - name: Declare the changes on the nodes that the recovery works on
          ansible.builtin.import_tasks: tasks/begin_changes.yml
          when: inventory_hostname in vault_recovery_result.request.operations | default([]) | map(attribute='host') | reject('eq', 'localhost')
          # The recovery must not depend on the scanner.
          become: true
          timeout: 60
          ignore_errors: true # noqa: ignore-errors
          ignore_unreachable: true

        - name: Step 2 - Check the cluster and plan the recovery
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: plan

        - name: Step 3 - Prepare the nodes
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: initialize

        - name: Step 4 - Restore the snapshot
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: restore

        - name: Step 5 - Unseal every node and wait until it serves requests
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: unseal

        - name: Step 6 - Read the canaries and wait until the cluster is fault-tolerant
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: verify

        - name: Step 7 - Write the recovery record
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: finish

      always:
        - name: Unlock the nodes
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_recovery
            tasks_from: unlock
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml
      become: true
      timeout: 60
      ignore_errors: true # noqa: ignore-errors
      ignore_unreachable: true

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

---
# Recover a Vault cluster that has permanently lost a majority of its nodes. At least one node must still have its data.
# It also repairs the member list if the nodes elect no leader because they have new addresses or IDs.
# Runbook: docs/runbooks/disasters/vault-quorum-lost.md
#
#   ansible-playbook -i inventory custodes.security_dr.recover_vault_quorum -e '{"vault_quorum_lost": ["vault-2", "vault-3"]}'
#
# The inventory group `vault` must contain every node of the cluster, with its vault_api_addr. Unless vault_quorum_lost
# names the nodes that do not respond, the playbook changes nothing and lists them. The recovery makes the data of the
# survivors authoritative and discards writes that were not replicated to them. The lost nodes must never start again
# with their old data. If the playbook is interrupted, run it again to resume. The options are in
# roles/vault_quorum/meta/argument_specs.yml. The options for the key shares, the login and the canaries are the same as
# for recover-vault.yml. For Vault in Kubernetes, set vault_kubernetes instead of the inventory, and name the lost
# pods: see docs/guides/kubernetes.md. With a second site, the playbook recovers the active site, and the other site must be stopped.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_vault_quorum
        any_host_in: []
        allow_tags: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        __active_site_strict: true
        __active_site_alone: true

    - name: Check the selected hosts of the active site
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_vault_quorum
        needs_nodes: true
        any_host_in: [localhost]
        all_hosts_in: "{{ [hostvars['localhost'].__vault_sites.group | default('vault')] | select('in', groups) | list }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_required: false

# plugins/module_utils/vault/recovery/quorum/decide.py decides what each step does.
- name: Recover the quorum
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Run the recovery
      block:
        - name: Step 1 - Read the Raft data of every node
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: begin

        - name: Step 2 - Check that the quorum is lost and plan the recovery
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: plan

        - name: Step 3 - Move the data of the lost nodes aside
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: reset

        - name: Step 4 - Create a cluster of the survivors
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: create

        - name: Step 5 - Wait for the survivors, and rejoin the lost nodes
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: rejoin

        - name: Step 6 - Read the canaries and wait until the cluster is fault-tolerant
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: verify

        - name: Step 7 - Write the recovery record
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: finish

      always:
        - name: Unlock the nodes
          ansible.builtin.import_role:
            name: custodes.security_dr.vault_quorum
            tasks_from: unlock

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

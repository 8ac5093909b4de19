---
# Replaces a lost node of a cluster that still has a leader. See docs/runbooks/disasters/vault-node-lost.md.
#
#   cd vault-kit && ansible-playbook -i nodes custodes.security_dr.replace_vault_node
#
# The inventory group `vault` has the living nodes and one blank host. The playbook shows its plan and asks. It then builds
# the saved server on that host, joins it, removes the lost peer, installs the agents, and updates the kit.
# It restores nothing, and restarts no living node. If it fails or is killed, run it again. --check shows the plan.
#
# vault_replace_confirm  IDs of the peers to remove, for a run without a terminal. If no peer is lost, the name of the new host.
# vault_server_tls_cert  File on the controller with the new node's certificate. Default: the cluster's own PKI signs one.
# vault_server_tls_key  File with its private key. Default: the certificate's file.
#
# The other variables are those of recover_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        any_host_in: [localhost]
        all_hosts_in: [vault]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_required: false

- name: Replace a lost node
  hosts: localhost:vault
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Build and join the new node, and remove the lost one
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: replace_node

---
# Replaces a lost node of a cluster that still has a leader. See docs/runbooks/disasters/vault-node-lost.md.
#
#   cd vault-kit && ansible-playbook -i nodes custodes.security_dr.replace_vault_node
#
# The inventory group `vault` has the living nodes and one blank host. The playbook shows its plan and asks. It then builds
# the saved server on that host, joins it, removes the lost peer, installs the agents, and updates the kit.
# It restores nothing, and restarts no living node. If it fails or is killed, run it again. --check shows the plan.
#
# Its variables are in docs/reference/playbook-variables.md#replace_vault_node.
#
# The other variables are those of recover_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: replace_vault_node
        any_host_in: [localhost]
        all_hosts_in: [vault]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_required: false

- name: Replace a lost node
  hosts: localhost:vault
  strategy: ansible.builtin.linear
  gather_facts: false
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
      when: inventory_hostname != 'localhost'
      # The replacement must not depend on the scanner.
      become: true
      timeout: 60
      ignore_errors: true # noqa: ignore-errors
      ignore_unreachable: true
  tasks:
    - name: Build and join the new node, and remove the lost one
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: replace_node
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml
      become: true
      timeout: 60
      ignore_errors: true # noqa: ignore-errors
      ignore_unreachable: true

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

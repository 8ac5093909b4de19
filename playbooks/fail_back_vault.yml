---
# Makes the first site, the inventory group `vault`, the active site again. See docs/guides/second-site.md.
#
#   ansible-playbook -i inventory custodes.security_dr.fail_back_vault
#
# It is fail_over_vault in the other direction, with the same variables, and the answer site-a. After an unplanned failover, it first
# sets the outdated data of the first site aside, and lifts the fence. It deletes no data.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: fail_back_vault
        needs_nodes: true
        any_host_in: [localhost]
        all_hosts_in: "{{ ['vault', 'vault_site_b'] | select('in', groups) | list }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_required: false

- name: Fail back to the first site
  hosts: localhost:vault:vault_site_b
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Make site A the active site
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: failover
      vars:
        vault_recovery_failover:
          to: a
          confirm: "{{ vault_failover_confirm | default('') }}"
          lost: "{{ vault_failover_lost | default([]) }}"
          command: "{{ vault_failover_command | default('') }}"
          directory: "{{ vault_failover_directory | default('vault-failover', true) }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

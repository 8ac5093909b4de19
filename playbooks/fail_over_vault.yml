---
# Makes the second site, the inventory group `vault_site_b`, the active site. See docs/guides/second-site.md.
#
#   ansible-playbook -i inventory custodes.security_dr.fail_over_vault
#
# 1. It inspects both sites, shows the plan, and asks. --check ends after the plan.
# 2. If the group `vault` has a leader, the failover is planned, and loses no acknowledged write. Otherwise it first fences that site.
# 3. OpenBao: it moves the votes to site B. Vault: it restores the last or the staged snapshot there.
# 4. It reads the canaries, runs your command, records the active site on the hosts, and writes the record.
#
# If the playbook fails or is killed, run it again to resume. It also uses the variables of recover_vault. Without vault_recovery_auth, it uses VAULT_TOKEN.
#
# Its variables are in docs/reference/playbook-variables.md#fail_over_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: fail_over_vault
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

- name: Fail over to the second site
  hosts: localhost:vault:vault_site_b
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Make site B the active site
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: failover
      vars:
        vault_recovery_failover:
          to: b
          confirm: "{{ vault_failover_confirm | default('') }}"
          lost: "{{ vault_failover_lost | default([]) }}"
          command: "{{ vault_failover_command | default('') }}"
          directory: "{{ vault_failover_directory | default('vault-failover', true) }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

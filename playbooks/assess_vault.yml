---
# Show which disasters a Vault cluster would survive. Changes nothing in Vault or in a store, and needs no inventory.
#
#   export VAULT_ADDR=https://vault.example.com:8200
#   ansible-playbook custodes.security_dr.assess_vault -e vault_store=s3://BUCKET/prod
#
# In a recovery kit, it uses the kit's address, logins and stores. Elsewhere, it asks the agents of the inventory for their stores.
# A token and a store are optional. With an inventory that has the group vault_site_b, it also assesses the second site.
# See docs/reference/assessment.md.
#
# Its variables are in docs/reference/playbook-variables.md#assess_vault.

- name: Assess the Vault cluster
  hosts: localhost:all
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: assess_vault
        any_host_in: [localhost]
        optional: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: End if a site.yml selects nothing of this playbook
      ansible.builtin.meta: end_play
      when: __custodes_start.is_left_out | default(false)
      tags: always

    # By default, Ansible would print each skipped task of the longer file for each host.
    - name: Inspect the hosts
      ansible.builtin.include_tasks: "{{ 'tasks/inspect_kit_and_sites.yml' if __assess_has_kit_or_sites else 'tasks/inspect_agents.yml' }}"
      vars:
        __assess_has_kit_or_sites: "{{ 'vault_kit_url' in hostvars['localhost'] or groups['vault_site_b'] | default([]) | length > 0 }}"

    # This runs on the first host of the play, which is localhost.
    - name: Show what the cluster would survive
      custodes.security_dr._call:
        on_controller: protection.assessment.assess
      connection: local
      run_once: true # noqa: run-once[task]

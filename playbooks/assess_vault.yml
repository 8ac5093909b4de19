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
# vault_kubernetes  NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. It replaces VAULT_ADDR.
# vault_store  Snapshot store, or a list of stores. The snapshots may be from other tools. Default: the stores of protect_vault.
# vault_escrow_stores  Stores with escrow snapshots, if these are not in the folder `escrow` of vault_store.
# vault_rpo  Maximum loss of data, such as 10s or 30m. Default: that of the backup, or else 26h.
# vault_snapshot_hosts  Backup hosts whose agents the playbook checks, in addition to those of the nodes.
# vault_assess_region  Region or site of the cluster. Default: the option vault_region of a store, or the region in AWS host names.
# vault_assess_seal_region  Region or site of the key of an auto-unseal. Default: the region in the ID of an AWS or Google key.
# vault_assess_vault  Connection and login options, as in the Vault modules. By default, those of the kit, or VAULT_ADDR and your token.
# vault_assess_directory  Directory for vault-assessment.html and vault-assessment.json. Default: the working directory.
# vault_assess_fail_on  Set to `fails` or `unknown` to fail the run on that verdict, for CI. Default: never.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_snapshot: latest
        # A key that the store refuses is a result of the assessment.
        __kit_store_required: false

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml

    - name: Inspect a stopped standby site
      ansible.builtin.import_tasks: tasks/inspect_standby.yml

    - name: Read the stores and the timer of the installed agent
      custodes.security_dr.vault_protection_host_info:
        name: "{{ vault_snapshot_name | default(vault_protect_agent.variables.vault_snapshot_name) | default('') }}"
        service: "{{ vault_recovery_service | default(omit, true) }}"
        port: "{{ vault_api_addr | default('') | custodes.security_dr.server_address | urlsplit('port') | default(omit, true) }}"
      become: true
      register: __assess_agent
      # The result has secrets. Without it, the assessment reports that no store is known.
      no_log: true
      ignore_errors: true
      ignore_unreachable: true
      vars:
        __assess_backup_hosts: "{{ q('ansible.builtin.inventory_hostnames', [vault_snapshot_hosts | default([])] | flatten | join(',') or '!all') }}"
      when: group_names | intersect(['vault', 'vault_site_b']) | length > 0 or inventory_hostname in __assess_backup_hosts

- name: Assess the Vault cluster
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Find the cluster and its stores
      custodes.security_dr._vault_assessment_inputs:
        directory: "{{ vault_assess_directory | default('.', true) }}"
      register: __assess_inputs
      no_log: true

    # The previous task uses no_log, which would also hide its error message.
    - name: Fail if a setting is invalid
      ansible.builtin.fail:
        msg: "Cannot assess the cluster. {{ __assess_inputs.problem }}"
      when: __assess_inputs.problem | length > 0

    - name: Assess the cluster
      ansible.builtin.import_tasks: tasks/assess.yml
      vars:
        __assess_vault: "{{ __assess_inputs.vault }}"
        __assess_stores: "{{ __assess_inputs.stores }}"
        __assess_agents: "{{ __assess_inputs.hosts }}"
        __assess_free_bytes: "{{ __assess_inputs.free_bytes }}"
        __assess_rpo: "{{ __assess_inputs.rpo if vault_rpo | default(none) in [none, ''] else vault_rpo }}"
        __assess_directory: "{{ vault_assess_directory | default('.', true) }}"
        __assess_fail_on: "{{ vault_assess_fail_on | default('never', true) }}"

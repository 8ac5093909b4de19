---
# Prove on isolated nodes that the kit and the key shares would recover the cluster. Changes nothing in the cluster.
#
#   cd vault-kit && ansible-playbook prove-vault.yml -e vault_binary=/path/to/the/next/version
#   ansible-playbook custodes.security_dr.prove_vault -e vault_store=s3://BUCKET/prod
#
# A controller with a sandbox needs the cluster's present program as `vault` or `bao`. Any other uses a host. See docs/guides/proof.md.
#
# Its variables are in docs/reference/playbook-variables.md#prove_vault.
#
# The kit sets the other variables, which are those of recover_vault and recover_vault_secrets.

- name: Check the selection, and read the configuration of the servers
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: prove_vault
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_old_kit: note
        __kit_store_snapshot: latest

    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml

    - name: Read the configuration without its secrets
      custodes.security_dr._call:
        on_host: vault.proof.tasks.read_server_configuration
        service: "{{ vault_recovery_service | default(omit, true) }}"
        port: "{{ vault_api_addr | default('') | urlsplit('port') | default(omit, true) }}"
      become: true
      register: __vault_proof_inspection
      # Without this result, the report says that the configuration was not tested.
      ignore_errors: true
      ignore_unreachable: true
      when: hostvars['localhost'].vault_binary | default(none) is truthy and group_names | intersect(['vault', 'vault_site_b']) | length > 0

- name: Prove the recovery
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Restore the newest snapshot on isolated nodes
      custodes.security_dr._call:
        on_controller: sandbox.proof.prove_kit
        servers: "{{ dict(__vault_proof_hosts | zip(__vault_proof_results)) }}"
      delegate_to: "{{ __vault_sandbox.host | default('localhost') }}"
      become: "{{ __vault_sandbox.host is defined }}"
      vars:
        __vault_proof_hosts: "{{ groups['vault'] | default([]) + groups['vault_site_b'] | default([]) }}"
        __vault_proof_results: "{{ __vault_proof_hosts | map('extract', hostvars) | map(attribute='__vault_proof_inspection', default={}) }}"

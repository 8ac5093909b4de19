---
# List what has changed between two snapshots, or what an intrusion has left open. Changes nothing.
#
#   ansible-playbook custodes.security_dr.diff_vault_snapshots -e @recovery.yml -e @secrets.yml --ask-vault-pass -e vault_diff_old=2026-11-23T12:00:00Z
#
# Its variables are in docs/reference/playbook-variables.md#diff_vault_snapshots.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: diff_vault_snapshots
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_old_kit: note
        __kit_store_snapshot: "{{ vault_diff_new | default('latest') }}"

- name: Compare the states that key shares open
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: &diff_variables
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_diff_stores: >-
      {{ vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=true)
      or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=true) }}
    __vault_diff_node: >-
      {{ ({'key_shares': vault_key_shares
      | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares')} if vault_key_shares | default(none) else {})
      | combine(vault_secrets_node | default({})) }}
    __vault_diff_audit: "{{ lookup('custodes.security_dr._call', 'logs.audit_sources.list_sources') }}"
  tasks:
    - name: List what the intrusion has left open
      custodes.security_dr._call:
        on_controller: sandbox.opened_states.list_open_rows
        stores: "{{ __vault_diff_stores }}"
        node: "{{ __vault_diff_node }}"
        period: "{{ vault_diff_intrusion }}"
        newest: "{{ vault_diff_new | default('latest') }}"
        close: "{{ [vault_diff_close | default([])] | flatten }}"
        reason: "{{ vault_diff_reason | default('') }}"
        has_keys: "{{ vault_diff_stolen_keys | default(false) }}"
        audit_sources: "{{ __vault_diff_audit | custodes.security_dr._call('inputs.paths.controller_connection', environment=false) }}"
      when: vault_diff_intrusion is defined

    - name: Compare the objects without a server
      custodes.security_dr._call:
        on_controller: sandbox.opened_states.diff_objects
        node: "{{ __vault_diff_node }}"
        options: &diff_options
          stores: "{{ __vault_diff_stores }}"
          old: "{{ vault_diff_old | default(omit) }}"
          new: "{{ vault_diff_new | default(omit) }}"
          depth: "{{ vault_diff_depth | default(omit) }}"
          paths: "{{ [vault_secrets_paths | default('*')] | flatten }}"
      register: __vault_diff_opened
      when: vault_diff_intrusion is undefined and vault_diff_depth | default('') == 'objects'

- name: Prepare a sandbox for snapshots that only their seal opens
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml
      when: hostvars['localhost'].__vault_diff_opened.needs_node is defined

- name: Compare two Vault snapshots
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *diff_variables
  tasks:
    - name: Compare the snapshots
      custodes.security_dr._call:
        on_controller: sandbox.operations.diff_snapshots
        defaults: "{{ __vault_diff_node }}"
        options: *diff_options
      delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
      become: "{{ true if __vault_sandbox.host is defined else omit }}"
      connection: "{{ lookup('ansible.builtin.config', 'DEFAULT_TRANSPORT') if __vault_sandbox.host is defined else 'local' }}"
      register: __vault_diff
      when: vault_diff_intrusion is undefined and __vault_diff_opened.table is undefined

    - name: Show the differences
      ansible.builtin.debug:
        msg: "{{ [__vault_diff, __vault_diff_opened] | custodes.security_dr._call('sandbox.reports.render_diff', vault_diff_json | default(false) | bool) }}"
      when: vault_diff_intrusion is undefined

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

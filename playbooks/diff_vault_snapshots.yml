---
# List what has changed between two snapshots. Changes nothing.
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

    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml
      when: vault_diff_depth | default(hostvars['localhost'].vault_diff_depth) | default('') == 'objects'

- name: Compare two Vault snapshots
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_diff_stores: >-
      {{ vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=true)
      or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=true) }}
    __vault_diff_node: >-
      {{ ({'key_shares': vault_key_shares
      | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares')} if vault_key_shares | default(none) else {})
      | combine(vault_secrets_node | default({})) }}
  tasks:
    - name: Compare the snapshots
      custodes.security_dr._call:
        on_controller: sandbox.operations.diff_snapshots
        defaults: "{{ __vault_diff_node }}"
        options:
          stores: "{{ __vault_diff_stores }}"
          old: "{{ vault_diff_old | default(omit) }}"
          new: "{{ vault_diff_new | default(omit) }}"
          depth: "{{ vault_diff_depth | default(omit) }}"
          paths: "{{ [vault_secrets_paths | default('*')] | flatten }}"
      delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
      become: "{{ true if __vault_sandbox.host is defined else omit }}"
      connection: "{{ lookup('ansible.builtin.config', 'DEFAULT_TRANSPORT') if __vault_sandbox.host is defined else 'local' }}"
      register: __vault_diff

    - name: Show the differences
      ansible.builtin.debug:
        msg: >-
          {{ __vault_diff.differences | to_nice_json if vault_diff_json | default(false) | bool
          else ['From ' ~ __vault_diff.snapshots | join(' to ') ~ ':'] + __vault_diff.table }}

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

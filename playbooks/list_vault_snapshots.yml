---
# List the snapshots that recover_vault can restore, newest first, and the periods of the archived log. Changes nothing.
#
#   ansible-playbook custodes.security_dr.list_vault_snapshots -e vault_store=s3://BUCKET/prod
#   ansible-playbook custodes.security_dr.list_vault_snapshots -e vault_recovery_snapshot=/var/backups/vault/
#
# Its variables are in docs/reference/playbook-variables.md#list_vault_snapshots.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: list_vault_snapshots
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_old_kit: note

- name: List the Vault snapshots
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_snapshot_configured: >-
      {{ (vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=true)
      or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=true))
      + vault_recovery_other_stores | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_other_stores', controller=true) }}
    __vault_snapshot_listed: >-
      {{ (vault_recovery_snapshot | default('')
      | custodes.security_dr._call('inputs.stores.snapshot_source', 'vault_recovery_snapshot', __vault_snapshot_configured, controller=true)).stores }}
  tasks:
    - name: Fail if no store or directory is set
      ansible.builtin.fail:
        msg: "Cannot list snapshots: set vault_store, or set vault_recovery_snapshot to the path of a directory, such as ./snapshots/."
      when: __vault_snapshot_listed | length == 0

    - name: Read the list of snapshots and their manifests
      custodes.security_dr.vault_snapshot_store_info:
        stores: "{{ __vault_snapshot_listed }}"
        limit: "{{ vault_snapshot_list_limit | default(35) }}"
        events: "{{ vault_snapshot_list_events | default(omit, true) }}"
      register: __vault_snapshot_list

    - name: Show the snapshots
      ansible.builtin.debug:
        msg: "{{ __vault_snapshot_list.snapshots | to_nice_json if vault_snapshot_list_json | default(false) | bool else __vault_snapshot_list.table }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

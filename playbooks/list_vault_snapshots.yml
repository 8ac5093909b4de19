---
# List the snapshots that recover_vault can restore, newest first. Changes nothing.
#
#   ansible-playbook custodes.security_dr.list_vault_snapshots -e @recovery.yml --ask-vault-pass
#   ansible-playbook custodes.security_dr.list_vault_snapshots -e vault_recovery_snapshot=/var/backups/vault/
#
# vault_recovery_store, vault_recovery_snapshot  Snapshot store, or path to a snapshot directory. Same as in recover_vault.
# vault_snapshot_list_limit  Maximum number of snapshots to list. Default: 35.
# vault_snapshot_list_json  Set to true to print JSON with the manifests instead of the table.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      ansible.builtin.import_tasks: tasks/check_limit.yml
      tags: always
      vars:
        __check_limit_any_host_in: [localhost]

- name: List the Vault snapshots
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_snapshot_directory:
      type: filesystem
      path: "{{ vault_recovery_snapshot | custodes.security_dr.controller_path }}"
    __vault_snapshot_store: "{{ __vault_snapshot_directory if '/' in vault_recovery_snapshot | default('') else vault_recovery_store | default({}) }}"
  tasks:
    - name: Fail if no store or directory is set
      ansible.builtin.fail:
        msg: "Cannot list snapshots: set vault_recovery_store, or set vault_recovery_snapshot to the path of a directory, such as ./snapshots/."
      when: __vault_snapshot_store | length == 0

    - name: Fail if the directory does not exist
      ansible.builtin.fail:
        msg: "Cannot list snapshots: {{ __vault_snapshot_directory.path }} is not a directory that you can open. Correct vault_recovery_snapshot."
      when: "'/' in vault_recovery_snapshot | default('') and __vault_snapshot_directory.path is not directory"

    - name: Read the list of snapshots and their manifests
      custodes.security_dr.vault_snapshot_store_info:
        stores: "{{ [__vault_snapshot_store] + ([] if '/' in vault_recovery_snapshot | default('') else vault_recovery_other_stores | default([])) }}"
        limit: "{{ vault_snapshot_list_limit | default(35) }}"
      register: __vault_snapshot_list

    - name: Show the snapshots
      ansible.builtin.debug:
        msg: "{{ __vault_snapshot_list.snapshots | to_nice_json if vault_snapshot_list_json | default(false) | bool else __vault_snapshot_list.table }}"

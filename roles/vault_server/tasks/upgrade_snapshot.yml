---
# An old version may not read the data of a new one, so a snapshot is the only way back.
- name: Read the version of the installed program
  ansible.builtin.command:
    argv: ["{{ __vault_server_program }}", version]
  changed_when: false
  register: __vault_server_new_version

- name: Take a snapshot if no node runs the new version yet
  when: __vault_server_new_version.stdout | regex_search('(?<= v)[0-9][^ ,]*') not in __vault_server_cluster.nodes | map(attribute='version')
  run_once: true # noqa: run-once[task]
  block:
    - name: Download a snapshot to the controller
      custodes.security_dr.vault_raft_snapshot:
        url: "{{ __vault_server_leader }}"
        dest: "{{ vault_server_upgrade_snapshot_directory | custodes.security_dr.controller_path | default(omit, true) }}"
        # A rollback of the upgrade must return to today's state, whatever was deleted since the last upgrade.
        accept_flagged: true
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_server_login }}"
      delegate_to: localhost
      become: false
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      when: vault_server_upgrade_snapshot_directory | length > 0

    - name: Run the nightly backup on the leader
      ansible.builtin.systemd_service:
        name: custodes-snapshot{{ '-' ~ vault_snapshot_name if vault_snapshot_name | default('') else '' }}.service
        state: started
      delegate_to: "{{ __vault_server_live_hosts[__vault_server_nodes.index(__vault_server_leader)] }}"
      when: vault_server_upgrade_snapshot_directory | length == 0

  rescue:
    - name: Fail because there is no snapshot from before the upgrade
      ansible.builtin.fail:
        msg: >-
          Cannot take a snapshot before the upgrade: {{ ansible_failed_result.msg | default('') | regex_replace('[.]?$', '.', count=1) }}
          No running node was restarted, but the new program is installed: a crash or a reboot would start it.
          Fix the backup on the leader, or set vault_server_upgrade_snapshot_directory and vault_server_auth. Then run this again.
          To upgrade without a snapshot, set vault_server_upgrade_snapshot=false.

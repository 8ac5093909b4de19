---
- name: Read the result of the last run
  ansible.builtin.systemd_service:
    name: "{{ __vault_snapshot_unit }}.service"
  register: __vault_snapshot_last_run
  when: not (ansible_check_mode and __vault_snapshot_units is changed)

- name: Verify the change with a snapshot
  when:
    - not ansible_check_mode
    - >-
      __vault_snapshot_installed is changed or __vault_snapshot_configured is changed or __vault_snapshot_credentials_written is changed
      or __vault_snapshot_packages_installed is changed or __vault_snapshot_access_changed or __vault_snapshot_is_requested | default(false)
      or __vault_snapshot_units is changed or __vault_snapshot_last_run.status.Result != 'success'
  block:
    - name: Take a snapshot
      ansible.builtin.systemd_service:
        name: "{{ __vault_snapshot_unit }}.service"
        state: started
      register: __vault_snapshot_start
  rescue:
    - name: Read the ID of the failed run
      ansible.builtin.systemd_service:
        name: "{{ __vault_snapshot_unit }}.service"
      register: __vault_snapshot_failed_run

    - name: Read the journal of the failed run
      ansible.builtin.command:
        cmd: >-
          journalctl --lines=20 --output=cat --no-pager
          _SYSTEMD_INVOCATION_ID={{ __vault_snapshot_run_id }} + INVOCATION_ID={{ __vault_snapshot_run_id }}
      vars:
        __vault_snapshot_run_id: "{{ __vault_snapshot_failed_run.status.InvocationID | default('') }}"
      changed_when: false
      register: __vault_snapshot_journal

    - name: Report the failed snapshot
      ansible.builtin.fail:
        msg: "{{ ([__vault_snapshot_start.msg] + __vault_snapshot_journal.stdout_lines) | map('custodes.security_dr.hide_secrets') | list }}"

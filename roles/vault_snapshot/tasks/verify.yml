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
    - name: Report the failed snapshot
      ansible.builtin.include_tasks: failure.yml
      vars:
        __vault_snapshot_failed_unit: "{{ __vault_snapshot_unit }}"
        __vault_snapshot_failure: "{{ __vault_snapshot_start.msg }}"

---
- name: Read the ID of the failed run
  ansible.builtin.systemd_service:
    name: "{{ __vault_snapshot_failed_unit }}.service"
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

- name: Fail with the journal of the run
  ansible.builtin.fail:
    msg: "{{ ([__vault_snapshot_failure] + __vault_snapshot_journal.stdout_lines) | map('custodes.security_dr.hide_secrets') | list }}"

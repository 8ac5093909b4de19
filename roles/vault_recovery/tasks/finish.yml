---
- name: Write the record
  custodes.security_dr.vault_recovery_record:
    state: finished
    require_canaries: true
    directory: "{{ __vault_recovery_directory }}"
    objective: "{{ vault_recovery_rto }}"
    rpo_objective: "{{ vault_recovery_rpo }}"
    metrics_file: "{{ __vault_recovery_metrics_file }}"
    versions:
      ansible: "{{ ansible_version.full }}"
  register: __vault_recovery_record

- name: Show the recovery record
  ansible.builtin.debug:
    msg: "{{ __vault_recovery_record.summary + __vault_recovery_record.record_files }}"

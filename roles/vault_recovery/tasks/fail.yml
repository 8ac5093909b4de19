---
# After the restore, the failed task may only show a symptom. The state of each node shows the cause.
- name: Read the state of every node
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    wait_for: serving
    wait_timeout: 0
  register: __vault_recovery_state
  failed_when: false
  when: __vault_recovery_restored.leader is defined or __vault_recovery_plan.action | default('') == 'verify'

- name: Write the record of a recovery that failed
  custodes.security_dr.vault_recovery_record:
    state: failed
    directory: "{{ __vault_recovery_directory }}"
    objective: "{{ vault_recovery_rto }}"
    rpo_objective: "{{ vault_recovery_rpo }}"
    failed_task: "{{ ansible_failed_task.name | default(omit) }}"
    problem: "{{ __vault_recovery_problems | unique | join(' ') | trim }}"
    versions:
      ansible: "{{ ansible_version.full }}"
  register: __vault_recovery_record
  vars:
    # The reason why a command on a node failed is only in its output.
    __vault_recovery_results: "{{ __vault_recovery_task_results | selectattr('failed') | list }}"
    __vault_recovery_messages: "{{ __vault_recovery_results | map(attribute='msg', default='') | list }}"
    __vault_recovery_output: "{{ __vault_recovery_results | map(attribute='stderr', default='') | map('trim') | list }}"
    __vault_recovery_problems: "{{ [__vault_recovery_messages, __vault_recovery_output, __vault_recovery_state.msg | default('')] | flatten }}"

- name: Fail with the reason and the next step
  ansible.builtin.fail:
    msg: >-
      {{ __vault_recovery_record.record.problem }} {{ 'Fix the cause and run the playbook again: it continues from this step.'
      if __vault_recovery_keeps_lock
      else '' if __vault_recovery_record.keeps_lock | default(false) else 'This run has changed no node.' }} The record is
      {{ __vault_recovery_record.record_files | default(['not written in check mode']) | join(', ') }}.{{ __vault_recovery_lock_notice }}
  vars:
    __vault_recovery_lock_notice: >-
      {{ ' The nodes stay locked. Run the playbook again with the same recovery folder, ' ~ __vault_recovery_directory ~
      '. With another folder, set vault_recovery_force_unlock to ' ~ __vault_recovery_holder.id ~
      '.' if __vault_recovery_keeps_lock and __vault_recovery_locks else '' }}

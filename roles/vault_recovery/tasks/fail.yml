---
# Without this journal entry, the next run would mistake a sealed node for a restored node.
- name: Record that the snapshot was not restored
  custodes.security_dr.vault_recovery_record:
    state: step
    step: "The restore {{ 'did not start' if __vault_recovery_restored.cluster_unchanged | default(false) else 'did not replace the data' }}"
    directory: "{{ __vault_recovery_directory }}"
    facts:
      restore: null
      snapshot: null
  when: __vault_recovery_restored.cluster_unchanged | default(false) or __vault_recovery_marker.error_type | default('') == 'RecoveryError'

# If a task fails after the restore, its error may be only a symptom. The state of each node shows the cause.
# Messages can quote a store or a server, so the searches in this file may only select diagnostics.
- name: Read the state of every node
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    wait_for: serving
    wait_timeout: 0
  register: __vault_recovery_state
  failed_when: false
  when:
    - __vault_recovery_restored.leader is defined or __vault_recovery_plan.action | default('') == 'verify'
      or __vault_recovery_restored.msg | default('') is search('received the snapshot|during the restore')
    # Skip this task if a risk or a key share caused the failure, because the cause is then already known.
    - not __vault_recovery_risks.problem | default('') and __vault_recovery_failure is not search('key share')

# If its audit devices are blocked, a cluster reports good health but fails every request with an internal error.
- name: Read the logs if the cluster does not serve requests
  ansible.builtin.include_tasks: read_logs.yml
  when:
    - __vault_recovery_state is not skipped
    - __vault_recovery_state.msg is defined or __vault_recovery_failure is search('internal error|failed to audit')

- name: Write the record of the failed recovery
  custodes.security_dr.vault_recovery_record:
    state: failed
    directory: "{{ __vault_recovery_directory }}"
    objective: "{{ vault_recovery_rto }}"
    rpo_objective: "{{ vault_recovery_rpo }}"
    failed_task: "{{ ansible_failed_task.name | default(omit) }}"
    problem: "{{ __vault_recovery_problems | unique | join(' ') | trim }}"
    logs: "{{ __vault_recovery_node_logs.results | default([]) + __vault_recovery_controller_logs.results | default([]) }}"
    metrics_file: "{{ __vault_recovery_metrics_file }}"
    versions:
      ansible: "{{ ansible_version.full }}"
  register: __vault_recovery_record
  vars:
    __vault_recovery_results: "{{ __vault_recovery_task_results | selectattr('failed') | list }}"
    __vault_recovery_messages: "{{ __vault_recovery_results | map(attribute='msg', default='') | list }}"
    __vault_recovery_problems: "{{ [__vault_recovery_messages, __vault_recovery_node_states] | flatten }}"
    __vault_recovery_node_states: "{{ '' if 'is not serving' in __vault_recovery_failure else __vault_recovery_state.msg | default('') }}"

- name: Fail with the reason and the next step
  ansible.builtin.fail:
    msg: >-
      {{ __vault_recovery_record.record.problem }} {{ 'Fix the cause and run the playbook again: it continues from this step.'
      if __vault_recovery_keeps_lock
      else '' if __vault_recovery_record.keeps_lock | default(false) else 'This run has changed no node.' }} The record is
      {{ __vault_recovery_record.record_files | default(['not written in check mode']) | join(', ') }}.{{ __vault_recovery_lock_notice }}
  vars:
    __vault_recovery_lock_notice: >-
      {{ ' The nodes stay locked. Run the playbook again with the same recovery directory, ' ~ __vault_recovery_directory ~
      '. To use another directory, set vault_recovery_force_unlock to ' ~ __vault_recovery_holder.id ~
      '.' if __vault_recovery_keeps_lock and __vault_recovery_locks | map(attribute='locked', default=false) is any else '' }}

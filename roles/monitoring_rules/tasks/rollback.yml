---
- name: Restore the previous files
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ item.path }}"
    content: "{{ item.content }}"
    uid: "{{ item.uid }}"
    gid: "{{ item.gid }}"
    mode: "{{ item.mode }}"
  loop: "{{ __monitoring_rules_previous_files.files | default([]) | selectattr('path', 'in', __monitoring_rules_changed_paths) }}"
  no_log: true

- name: Remove the files that did not exist before
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ item }}"
    state: absent
  loop: >-
    {{ (__monitoring_rules_paths + __monitoring_rules_other_files) | select('in', __monitoring_rules_changed_paths)
    | reject('in', __monitoring_rules_existing.files | default([]) | map(attribute='path') | list) }}

- name: Remove the configuration backup that this run created
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ __monitoring_rules_backup_file }}"
    state: absent
  when: __monitoring_rules_config_backup is defined and __monitoring_rules_config_backup is changed

# If the error is in a file that this role did not change, Prometheus rejects the reload again, and keeps running with its loaded configuration.
- name: Reload Prometheus with the previous files
  custodes.security_dr._call:
    on_host: monitoring.prometheus.tasks.reload
    arguments: "{{ __monitoring_rules_reload }}"
    force: true
  failed_when: false
  when: __monitoring_rules_changed_paths | length > 0 and not ansible_check_mode

- name: Fail with the original error
  ansible.builtin.fail:
    msg: >-
      {{ __monitoring_rules_messages | select | join(' ') }}
      {{ 'The previous files were restored.' if __monitoring_rules_restored else 'No file was changed.' }}
  vars:
    __monitoring_rules_restored: "{{ __monitoring_rules_changed_paths | length > 0 and not ansible_check_mode }}"
    __monitoring_rules_results: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
    __monitoring_rules_failed: "{{ __monitoring_rules_results | selectattr('failed', 'defined') | selectattr('failed') }}"
    __monitoring_rules_messages: >-
      {{ __monitoring_rules_failed | map(attribute='msg', default='') | list
      + __monitoring_rules_failed | map(attribute='stderr', default='') | map('trim') | list }}

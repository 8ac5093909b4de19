---
- name: Write the drill record
  custodes.security_dr.drill_record:
    directory: "{{ __dr_drill_directory }}"
    state: "{{ 'aborted' if __dr_drill_abort_reason else 'finished' }}"
    abort_reason: "{{ __dr_drill_abort_reason | default(omit, true) }}"
    metrics_file: "{{ dr_drill_metrics_file | default(omit, true) }}"
  register: __dr_drill_record

# Sign only the records that this run wrote. Never sign other unsigned records: an attacker may have written them.
# The hashes come from this run's memory, so a record that was replaced in the meantime is not signed either.
- name: Sign this drill's record and any record written for a killed drill
  custodes.security_dr.drill_signature:
  module_defaults:
    custodes.security_dr.drill_signature: "{{ dr_drill_signature | combine(item) }}"
  loop:
    - path: "{{ __dr_drill_record.record_file }}"
      sha256: "{{ __dr_drill_record.record.sha256 | default('') }}"
    - path: "{{ __dr_drill_directory }}/{{ __dr_drill_start_result.killed_record | default('', true) }}"
      sha256: "{{ __dr_drill_start_result.killed_record_sha256 | default('', true) }}"
  loop_control:
    label: "{{ item.path }}"
  register: __dr_drill_signed
  # If signing fails, continue: an unsigned record is still valid. A later task reports the error.
  failed_when: false
  when: dr_drill_signature | length > 0 and not ansible_check_mode and item.sha256 | length > 0

- name: Write the report that covers all drills
  custodes.security_dr.drill_report:
    directory: "{{ __dr_drill_directory }}"
    html: "{{ __dr_drill_directory }}/report.html"
    markdown: "{{ __dr_drill_directory }}/report.md"
  register: __dr_drill_report_result
  failed_when: false
  when: dr_drill_reports | bool and not ansible_check_mode

- name: Call the webhook for the end of the drill
  ansible.builtin.include_tasks: hook.yml
  vars:
    __dr_drill_hook: "{{ dr_drill_hooks.end | default({}) }}"
    __dr_drill_text: "{{ dr_drill_mode }} of {{ dr_drill_environment }} {{ __dr_drill_record.record.outcome }}, {{ __dr_drill_record.record.verdict }}"
  when: __dr_drill_hook | length > 0 and not __dr_drill_rehearsal

- name: Show the verdict of each drill part
  ansible.builtin.debug:
    msg: "{{ [__dr_drill_note, __dr_drill_verdicts | zip(__dr_drill_titles) | map('join', ': '), __dr_drill_record.record_file] | flatten }}"
  vars:
    __dr_drill_note: "{{ [] if dr_drill_mode == 'drill' else 'This rehearsal has checked only the prerequisites of each part.' }}"
    __dr_drill_verdicts: "{{ __dr_drill_record.record.parts | map(attribute='verdict') }}"
    __dr_drill_titles: "{{ __dr_drill_record.record.parts | map(attribute='title') }}"
  when: not ansible_check_mode

- name: Fail if the signature, the report or the metrics are missing
  ansible.builtin.fail:
    msg: >-
      {{ __dr_drill_errors | join(' ') }} The record {{ __dr_drill_record.record_file }} was written. Sign an unsigned record with the
      drill_signature module (docs/guides/drills.md#records). The next drill writes the report and the metrics again.
  vars:
    __dr_drill_signing_errors: "{{ __dr_drill_signed.results | default([]) | map(attribute='msg', default='') | select | unique | list }}"
    __dr_drill_errors: >-
      {{ [__dr_drill_signing_errors | join(' '), __dr_drill_report_result.msg | default(''), __dr_drill_record.metrics_problem | default('')]
      | select | list }}
  when: __dr_drill_errors | length > 0

# A run that --tags limits to some parts must not hide that the other parts are overdue.
- name: Ping the heartbeat of this mode
  custodes.security_dr.heartbeat_ping:
    heartbeat: "{{ dr_drill_heartbeats[dr_drill_mode] }}"
    success: "{{ ansible_check_mode or __dr_drill_record.record.verdict == 'passed' }}"
  when:
    - dr_drill_mode in dr_drill_heartbeats
    - ansible_check_mode or __dr_drill_record.record.verdict != 'passed' or __dr_drill_parts is subset(__dr_drill_scope)

- name: Fail if the drill did not pass
  ansible.builtin.fail:
    msg: >-
      The {{ dr_drill_mode }} {{ 'was aborted' if __dr_drill_abort_reason else 'completed' }} and has not passed.
      {{ __dr_drill_open_findings | map(attribute='text') | join(' ') }}
      {{ 'Reason: ' ~ (__dr_drill_abort_reason | regex_replace('[.]$', '')) ~ '.' if __dr_drill_abort_reason else '' }}
      The record is {{ __dr_drill_record.record_file }}.
  vars:
    __dr_drill_failed_parts: "{{ __dr_drill_record.record.parts | rejectattr('verdict', 'equalto', 'passed') | map(attribute='name') | list }}"
    __dr_drill_open_findings: >-
      {{ __dr_drill_record.record.findings | selectattr('status', 'equalto', 'open') | selectattr('part', 'in', __dr_drill_failed_parts) | list }}
  when: not ansible_check_mode and __dr_drill_record.record.verdict != 'passed'

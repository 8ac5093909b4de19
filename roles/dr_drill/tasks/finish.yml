---
- name: Write the drill record
  custodes.security_dr._call:
    on_controller: drill.records.finish
    directory: "{{ __dr_drill_directory }}"
    abort_reason: "{{ __dr_drill_abort_reason | default(omit, true) }}"
    finding_owner: "{{ dr_drill_finding_owner }}"
    finding_days: "{{ dr_drill_finding_days }}"
    metrics_file: "{{ dr_drill_metrics_file | default(omit, true) }}"
  register: __dr_drill_record

# Sign only the records that this run wrote. Never sign other unsigned records: an attacker may have written them.
# The hashes come from this run's memory, so a record that was replaced in the meantime is not signed either.
- name: Sign this drill's record and any record written for a killed drill
  custodes.security_dr.drill_signature:
  module_defaults:
    group/custodes.security_dr.vault: {namespace: "", ca_cert: "{{ __dr_drill_vault_ca_cert | default(omit, true) }}"}
    custodes.security_dr.drill_signature: >-
      {{ dr_drill_signature | custodes.security_dr._call('inputs.paths.operator_path')
      | custodes.security_dr._call('inputs.paths.controller_connection', environment=false) | combine(item) }}
  loop: &records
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

- name: Sign these records with the kit's key
  custodes.security_dr._call:
    on_controller: drill.job.sign_with_kit
    kit: "{{ __dr_drill_checked.signing_kit }}"
    path: "{{ item.path }}"
    sha256: "{{ item.sha256 }}"
  loop: *records
  loop_control:
    label: "{{ item.path }}"
  register: __dr_drill_signed_by_kit
  failed_when: false
  when: __dr_drill_checked.signing_kit | length > 0 and item.sha256 | length > 0

- name: Write the report that covers all drills
  custodes.security_dr.drill_report:
    directory: "{{ __dr_drill_directory }}"
    html: "{{ __dr_drill_directory }}/report.html"
    markdown: "{{ __dr_drill_directory }}/report.md"
  register: __dr_drill_report_result
  failed_when: false
  when: dr_drill_reports | bool and not ansible_check_mode and not __dr_drill_record.is_canceled | default(false)

- name: Call the webhook for the end of the drill
  ansible.builtin.include_tasks: hook.yml
  vars:
    __dr_drill_hook: "{{ dr_drill_hooks.end | default({}) }}"
    __dr_drill_text: >-
      {{ dr_drill_mode }} of {{ __dr_drill_checked.environment }} {{ __dr_drill_record.record.outcome }}, {{ __dr_drill_record.record.verdict }}
  when: [__dr_drill_hook | length > 0, dr_drill_mode == 'drill', not ansible_check_mode]

- name: Show the verdict of each drill part, and ping the heartbeat
  custodes.security_dr._call:
    on_controller: drill.job.conclude
    results:
      record: "{{ __dr_drill_record }}"
      signatures: "{{ __dr_drill_signed if dr_drill_signature else __dr_drill_signed_by_kit }}"
      report: "{{ __dr_drill_report_result }}"
      last_failure: "{{ __dr_drill_last_failure.result.failure_reason | default('') }}"
      summaries: "{{ __dr_drill_summaries | default({}) }}"

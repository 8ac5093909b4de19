---
- name: Find the parts of the drill, and write drill.yml in a rehearsal
  custodes.security_dr._call:
    on_controller: drill.survey.plan
  register: __dr_drill_surveyed

- name: Check the drill settings
  custodes.security_dr._call:
    on_controller: drill.job.check
  register: __dr_drill_checked

- name: Fail if dr_drill_finding_days or vault_rpo is not valid
  ansible.builtin.assert:
    that:
      - vault_rpo | default(1, true) | custodes.security_dr._call('inputs.texts.duration', 'vault_rpo') is number
      - dr_drill_finding_days | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_finding_days', 'd', whole=true) is number
    quiet: true

- name: Take the drill lock, and start the drill record
  custodes.security_dr._call:
    on_controller: drill.records.start
    directory: "{{ __dr_drill_directory }}"
    mode: "{{ dr_drill_mode }}"
    scope: "{{ __dr_drill_scope }}"
    not_drilled: "{{ __dr_drill_checked.not_drilled }}"
    operator: "{{ __dr_drill_checked.operator }}"
    approver: "{{ dr_drill_approver }}"
    participants: "{{ dr_drill_participants }}"
    reason: "{{ dr_drill_reason }}"
    versions: "{{ {'ansible': ansible_version.full} | combine(__dr_drill_checked.versions) }}"
    environment: "{{ __dr_drill_checked.environment }}"
    window: "{{ __dr_drill_checked.window }}"
    closed_findings: "{{ dr_drill_closed_findings }}"
  register: __dr_drill_start_result

- name: Report a previous drill that was killed
  custodes.security_dr._call:
    on_controller: terminal.remarks.note
    text: "The previous drill was killed. Its record is {{ __dr_drill_start_result.killed_record }}, with the outcome aborted."
  when: __dr_drill_start_result.killed_record is not none

- name: Record the restore tests and the state of the log archive
  custodes.security_dr._call:
    on_controller: drill.backups.record
    vault_store: "{{ vault_store | default([], true) }}"
    store: "{{ vault_recovery_store | default({}) }}"
    other_stores: "{{ vault_recovery_other_stores | default([]) }}"
    age_identity: "{{ vault_recovery_age_identity | default('') }}"
    rpo: "{{ vault_rpo | default(vault_recovery_rpo | default(''), true) }}"
  when: "'vault' in __dr_drill_scope"

- name: Call the webhook for the start of the drill
  ansible.builtin.include_tasks: hook.yml
  vars:
    __dr_drill_hook: "{{ dr_drill_hooks.start | default({}) }}"
    __dr_drill_text: "{{ dr_drill_mode }} of {{ __dr_drill_checked.environment }} starts: {{ __dr_drill_scope | join(', ') }}"
  when: [__dr_drill_hook | length > 0, dr_drill_mode == 'drill', not ansible_check_mode]

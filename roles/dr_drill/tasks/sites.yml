---
- name: Read the site record of every host
  custodes.security_dr._call:
    on_host: vault.node.site_tasks.manage_site
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ __dr_drill_sites }}"
  run_once: true # noqa: run-once[task]
  register: __dr_drill_outcome
  ignore_unreachable: true
  failed_when: false

- name: "{{ __dr_drill_step.name }}"
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: {results: "{{ __dr_drill_outcome.results }}", play_hosts: "{{ ansible_play_hosts_all }}"}
  run_once: true # noqa: run-once[task]

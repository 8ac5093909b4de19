---
- name: Try to connect from the DR cluster to production
  ansible.builtin.wait_for:
    host: "{{ item.1.address }}"
    port: "{{ item.1.port }}"
    timeout: 2
    connect_timeout: 2
  delegate_to: "{{ item.0 }}"
  loop: "{{ dr_drill_vault_hosts | product(__dr_drill_targets) | list }}"
  loop_control:
    label: "{{ item.0 }} to {{ item.1.address }}:{{ item.1.port }}"
  vars:
    __dr_drill_production: >-
      {{ __dr_drill_sites | map('extract', hostvars, 'vault_api_addr') | custodes.security_dr._call('drill.isolation.list_vault_ports') }}
    __dr_drill_targets: "{{ (dr_drill_vault_unreachable + __dr_drill_production) | custodes.security_dr._call('drill.isolation.resolve') }}"
  register: __dr_drill_outcome
  check_mode: false
  ignore_unreachable: true
  # A failed connection is the desired result.
  failed_when: false

- name: Check that the drill may use the DR cluster
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_outcome }}"
  register: __dr_drill_target

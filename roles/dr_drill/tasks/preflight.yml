---
- name: Check the drill settings
  ansible.builtin.assert:
    that: item.valid
    fail_msg: "{{ item.msg }} The drill was not started."
    quiet: true
  vars:
    __dr_drill_time_format: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}Z$
  loop_control:
    label: "{{ item.setting }}"
  loop:
    - setting: mode
      valid: "{{ dr_drill_mode in ['rehearsal', 'drill'] }}"
      msg: "dr_drill_mode is {{ dr_drill_mode }}. Set it to rehearsal or drill."
    - setting: operator
      valid: "{{ dr_drill_operator | trim | length > 0 }}"
      msg: "Set dr_drill_operator to the name of the operator."
    - setting: parts
      valid: "{{ __dr_drill_scope | length > 0 and __dr_drill_scope | difference(__dr_drill_all_parts) | length == 0 }}"
      msg: >-
        No part is selected, or a selected part does not exist: {{ __dr_drill_scope }}. The drill parts are {{ __dr_drill_all_parts | join(', ') }}.
        Select them with dr_drill_parts and --tags.
    - setting: confirmation
      valid: "{{ not __dr_drill_affects_production or (dr_drill_environment | length > 0 and dr_drill_confirm == dr_drill_environment) }}"
      msg: >-
        This drill stops services in '{{ dr_drill_environment }}' ({{ __dr_drill_scope | join(', ') }}). Set dr_drill_environment, and set dr_drill_confirm
        to the same name. To run only the checks, without stopping a service, use dr_drill_mode=rehearsal.
    - setting: maintenance window
      valid: "{{ not __dr_drill_affects_production or (__dr_drill_window | first <= __dr_drill_now and __dr_drill_now < __dr_drill_window | last) }}"
      msg: >-
        The current time {{ __dr_drill_now }}Z is outside the maintenance window {{ dr_drill_window.begin | default('(no begin)') }} to
        {{ dr_drill_window.end | default('(no end)') }}. Set dr_drill_window, in UTC.
    - setting: abort condition
      valid: "{{ not __dr_drill_affects_production or dr_drill_alertmanagers | length > 0 }}"
      msg: "Set dr_drill_alertmanagers. The drill queries these Alertmanager instances, and aborts if a real alert is firing."
    # Ansible's filters and loops would print the credentials.
    - setting: addresses
      valid: >-
        {{ ('vault' not in __dr_drill_scope or '@' not in __dr_drill_vault_nodes | join)
        and dr_drill_logs_primary.url | default('') is not search('://.*:.*@') }}
      msg: "The vault_api_addr of a DR node, or the url of dr_drill_logs_primary, contains a password. Use the options for credentials instead."
    - setting: DR cluster
      valid: "{{ 'vault' not in __dr_drill_scope or dr_drill_vault_hosts | intersect(groups['vault'] | default([])) | length == 0 }}"
      msg: >-
        dr_drill_vault_hosts contains hosts from the production cluster (inventory group vault). The drill would destroy their data. Remove these hosts.
    - setting: addresses of the DR cluster
      valid: >-
        {{ 'vault' not in __dr_drill_scope
        or __dr_drill_vault_nodes | custodes.security_dr.spelled_as(__dr_drill_vault_addresses) | intersect(__dr_drill_vault_addresses) | length == 0 }}
      msg: >-
        Hosts in dr_drill_vault_hosts share addresses with the production cluster (inventory group vault). The drill would destroy production data. Correct
        vault_api_addr.
    - setting: format of the maintenance window
      valid: "{{ not __dr_drill_affects_production or dr_drill_window.values() | reject('match', __dr_drill_time_format) | length == 0 }}"
      msg: "dr_drill_window has an invalid time. Use UTC times such as 2026-11-27T20:00Z."

- name: Check that each drill part has its required variables
  ansible.builtin.assert:
    that: __dr_drill_missing_vars | length == 0
    fail_msg: >-
      The {{ item }} part needs {{ __dr_drill_missing_vars | join(', ') }}. Set these variables (docs/guides/drills.md), or skip the part with
      --skip-tags {{ item }}. The drill was not started.
    quiet: true
  vars:
    __dr_drill_missing_vars: "{{ __dr_drill_required_vars[item] | reject('in', __dr_drill_defined_vars) | list }}"
    __dr_drill_values: "{{ q('ansible.builtin.vars', *__dr_drill_required_vars[item], default='') }}"
    __dr_drill_defined_vars: "{{ __dr_drill_values | zip(__dr_drill_required_vars[item]) | selectattr(0) | map(attribute=1) | list }}"
  loop: "{{ __dr_drill_scope }}"

- name: Check that each fault has a host and exactly one fault type
  ansible.builtin.assert:
    that: __dr_drill_options.host | default('') | length > 0 and __dr_drill_types | length == 1
    fail_msg: >-
      dr_drill_{{ item }}_fault needs a host and exactly one of systemd_unit, kubernetes or commands.
      Found: {{ __dr_drill_options.keys() | join(', ') }}. The drill was not started.
    quiet: true
  vars:
    __dr_drill_options: "{{ __dr_drill_faults[item] }}"
    __dr_drill_types: "{{ ['systemd_unit', 'kubernetes', 'commands'] | intersect(__dr_drill_options.keys() | list) }}"
  loop: "{{ __dr_drill_scope | intersect(__dr_drill_faults.keys() | list) }}"

- name: Take the drill lock, and start the drill record
  custodes.security_dr.drill_record:
    directory: "{{ __dr_drill_directory }}"
    state: started
    drill:
      mode: "{{ dr_drill_mode }}"
      scope: "{{ __dr_drill_scope }}"
      operator: "{{ dr_drill_operator }}"
      reason: "{{ dr_drill_reason }}"
      versions:
        ansible: "{{ ansible_version.full }}"
      environment: "{{ dr_drill_environment }}"
      window: "{{ dr_drill_window.begin ~ ' to ' ~ dr_drill_window.end if __dr_drill_affects_production else '' }}"
    closed_findings: "{{ dr_drill_closed_findings }}"
  register: __dr_drill_start_result

- name: Report a previous drill that was killed
  ansible.builtin.debug:
    msg: "The previous drill was killed. Its record is {{ __dr_drill_start_result.killed_record }}, with the outcome aborted."
  when: __dr_drill_start_result.killed_record is not none

- name: Call the webhook for the start of the drill
  ansible.builtin.include_tasks: hook.yml
  vars:
    __dr_drill_hook: "{{ dr_drill_hooks.start | default({}) }}"
    __dr_drill_text: "{{ dr_drill_mode }} of {{ dr_drill_environment }} starts: {{ __dr_drill_scope | join(', ') }}"
  when: __dr_drill_hook | length > 0 and not __dr_drill_rehearsal

---
# Input: __dr_drill_host. These tasks append to __dr_drill_markers and __dr_drill_search_results.
# The drill tests one host after another, and each host has its own start time. If all hosts shared one start time,
# the last host's measurement would include the time spent on all other hosts.
- name: Start timing log delivery on the controller
  ansible.builtin.set_fact:
    __dr_drill_start_time: "{{ now().timestamp() }}"

- name: Log a unique line on the host
  custodes.security_dr.log_marker:
    file: "{{ dr_drill_logs_marker_file | default(omit, true) }}"
  delegate_to: "{{ __dr_drill_host }}"
  become: "{{ hostvars[__dr_drill_host].ansible_become | default(true) }}"
  register: __dr_drill_logged

- name: Fail if the host is unreachable
  ansible.builtin.fail:
    msg: "Cannot log a line on {{ __dr_drill_host }}: the host is unreachable. Repair the host, or remove it from dr_drill_logs_hosts."
  when: __dr_drill_logged.marker is not defined

- name: Find the line in the secondary backend
  custodes.security_dr.log_marker_info:
    marker: "{{ __dr_drill_logged.marker }}"
    since: "{{ __dr_drill_start_time | float }}"
    backends: "{{ [dr_drill_logs_secondary] if not __dr_drill_rehearsal else [dr_drill_logs_secondary, dr_drill_logs_primary] }}"
    wait: "{{ dr_drill_logs_objective }}"
  register: __dr_drill_search_result

- name: Save the line and its search result
  ansible.builtin.set_fact:
    __dr_drill_markers: >-
      {{ __dr_drill_markers | default([]) + [{'item': __dr_drill_host, 'marker': __dr_drill_logged.marker, 'since': __dr_drill_start_time | float}] }}
    __dr_drill_search_results: "{{ __dr_drill_search_results | default([]) + [__dr_drill_search_result] }}"

---
- name: Stop the primary log backend (in a rehearsal, check the commands but do not run them)
  ansible.builtin.include_tasks: fault.yml
  vars:
    __dr_drill_state: injected

- name: Log a line on each host, and find the line in the secondary backend
  ansible.builtin.include_tasks: logs_host.yml
  loop: "{{ dr_drill_logs_hosts }}"
  loop_control:
    loop_var: __dr_drill_host

- name: Record the result of the log drill
  custodes.security_dr.drill_part:
    result: "{{ 'logs' | custodes.security_dr.drill_result(markers=__dr_drill_markers, searches=__dr_drill_search_results, backend=__dr_drill_backend) }}"
  vars:
    __dr_drill_backend: "{{ dr_drill_logs_secondary.name }}"
  when: not __dr_drill_rehearsal

- name: Start the primary log backend again
  ansible.builtin.include_tasks: fault.yml
  vars:
    __dr_drill_state: rolled_back
  when: not __dr_drill_rehearsal

- name: Wait until the primary backend has received the missed lines
  custodes.security_dr.log_marker_info:
    marker: "{{ item.marker }}"
    since: "{{ item.since }}"
    backends: ["{{ dr_drill_logs_primary }}"]
    wait: "{{ dr_drill_logs_backlog_wait }}"
  loop: "{{ __dr_drill_markers }}"
  loop_control:
    label: "{{ item.item }}: {{ item.marker }}"
  register: __dr_drill_backlog
  when: not __dr_drill_rehearsal

- name: Record how long the primary backend took to catch up
  custodes.security_dr.drill_part:
    result:
      measurements: {backlog_seconds: "{{ __dr_drill_backlog_result.measured }}"}
      evidence: "{{ __dr_drill_backlog_result.evidence }}"
  vars:
    __dr_drill_values: {markers: "{{ __dr_drill_markers }}", searches: "{{ __dr_drill_backlog.results }}", backend: "{{ dr_drill_logs_primary.name }}"}
    __dr_drill_backlog_result: "{{ 'logs' | custodes.security_dr.drill_result(**__dr_drill_values) }}"
  when: not __dr_drill_rehearsal

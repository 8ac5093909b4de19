---
- name: Stop the simulated miner
  ansible.builtin.command:
    argv: [pkill, -f, "{{ __dr_drill_miner_directory.path }}/xmrig"]
  delegate_to: "{{ dr_drill_host_detection_host }}"
  become: "{{ dr_drill_host_detection_fault.become | default(true) }}"
  changed_when: true
  # The process does not exist if this drill part failed early.
  failed_when: false
  ignore_unreachable: true
  when: __dr_drill_miner_directory.path is defined

- name: Delete the simulated miner's executable
  ansible.builtin.file:
    path: "{{ __dr_drill_miner_directory.path }}"
    state: absent
  delegate_to: "{{ dr_drill_host_detection_host }}"
  become: "{{ dr_drill_host_detection_fault.become | default(true) }}"
  failed_when: false
  ignore_unreachable: true
  when: __dr_drill_miner_directory.path is defined

# Scan now to resolve the alert. Otherwise, the alert would keep firing until the next scheduled scan, and the next drill part would
# mistake it for a real alert.
- name: Scan the host again
  ansible.builtin.command:
    argv: "{{ dr_drill_host_detection_command }}"
  no_log: true
  delegate_to: "{{ dr_drill_host_detection_host }}"
  become: "{{ dr_drill_host_detection_fault.become | default(true) }}"
  changed_when: true
  failed_when: false
  ignore_unreachable: true
  when: __dr_drill_miner_directory.path is defined

---
- name: Remove the simulated miner
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  ignore_unreachable: true
  when: __dr_drill_miner_directory.path is defined
  block:
    - name: Stop the simulated miner
      ansible.builtin.command:
        argv: [pkill, -f, "{{ __dr_drill_miner_directory.path }}/xmrig"]
      changed_when: true
      # The process does not exist if this drill part failed early.
      failed_when: false

    - name: Delete the simulated miner's executable
      ansible.builtin.file:
        path: "{{ __dr_drill_miner_directory.path }}"
        state: absent
      failed_when: false

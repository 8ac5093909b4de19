---
- name: Simulate an intruder on the host
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  block:
    - name: Create a directory with an unpredictable name
      ansible.builtin.tempfile:
        state: directory
        path: "{{ dr_drill_host_detection_directory }}"
        # The name of a miner alone is only a hint. The hidden directory is a second sign.
        prefix: ".{{ __dr_drill_marker }}-miner-"
      register: __dr_drill_miner_directory

    - name: Copy /bin/sleep to a file that is named like a crypto miner
      ansible.builtin.copy:
        src: /bin/sleep
        dest: "{{ __dr_drill_miner_directory.path }}/xmrig"
        remote_src: true
        mode: "0700"

    # The process ends automatically after dr_drill_rollback_after seconds, even if the drill is killed.
    - name: Start the simulated miner
      ansible.builtin.command:
        argv: ["{{ __dr_drill_miner_directory.path }}/xmrig", "{{ __dr_drill_settings.rollback_after }}"]
      async: "{{ __dr_drill_settings.rollback_after + 60 }}"
      poll: 0
      changed_when: true

    # The previous task does not wait for the program, and does not notice if the program cannot start.
    - name: Wait until the simulated miner runs
      ansible.builtin.command:
        argv: [pgrep, -f, "{{ __dr_drill_miner_directory.path | basename }}/xmrig"]
      register: __dr_drill_outcome
      until: __dr_drill_outcome.rc == 0
      retries: "{{ __dr_drill_settings.fault_wait }}"
      delay: 1
      changed_when: false
      failed_when: false

- name: Check that the simulated miner runs
  custodes.security_dr.drill_step:
    outcome: "{{ __dr_drill_outcome }}"

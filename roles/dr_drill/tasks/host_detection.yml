---
- name: Check that the emergency receiver responds
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_host_detection_receiver | combine({'marker': __dr_drill_miner_marker, 'wait': 0}) }}"
  register: __dr_drill_receiver_check
  failed_when: __dr_drill_receiver_check.msg is defined or __dr_drill_receiver_check.problem | default('') | length > 0

- name: Disconnect the host from its log store (in a rehearsal, check the commands but do not run them)
  ansible.builtin.include_tasks: fault.yml
  vars:
    __dr_drill_state: injected

- name: Simulate an intruder on the host
  when: not __dr_drill_rehearsal
  delegate_to: "{{ dr_drill_host_detection_host }}"
  become: "{{ dr_drill_host_detection_fault.become | default(true) }}"
  block:
    - name: Create a directory with an unpredictable name
      ansible.builtin.tempfile:
        state: directory
        path: "{{ dr_drill_host_detection_directory }}"
        # The name of a miner alone is only a hint. The hidden directory is a second sign.
        prefix: ".{{ __dr_drill_miner_marker }}-"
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
        argv: ["{{ __dr_drill_miner_directory.path }}/xmrig", "{{ dr_drill_rollback_after }}"]
      async: "{{ dr_drill_rollback_after | int + 60 }}"
      poll: 0
      changed_when: true

    # The previous task does not wait for the program, and does not notice if the program cannot start.
    - name: Wait until the simulated miner runs
      ansible.builtin.command:
        argv: [pgrep, -f, "{{ __dr_drill_miner_directory.path | basename }}/xmrig"]
      register: __dr_drill_miner
      until: __dr_drill_miner.rc == 0
      retries: "{{ dr_drill_fault_wait }}"
      delay: 1
      changed_when: false
      failed_when: false

    - name: Fail if the simulated miner does not run
      ansible.builtin.fail:
        msg: >-
          Cannot test host detection: pgrep does not find the process {{ __dr_drill_miner_directory.path }}/xmrig on {{ dr_drill_host_detection_host }}
          ({{ __dr_drill_miner.msg | default('no details', true) }}). The host needs pgrep,
          and dr_drill_host_detection_directory must not be mounted with noexec.
      when: __dr_drill_miner.rc != 0

    - name: Save the start time of the simulated miner
      ansible.builtin.set_fact:
        __dr_drill_start_time: "{{ now().timestamp() }}"

    - name: Scan the host without waiting for the next scheduled scan
      ansible.builtin.command:
        argv: "{{ dr_drill_host_detection_command }}"
      no_log: true
      register: __dr_drill_scan
      changed_when: true
      failed_when: false

    # no_log hides the error of the previous task, so this task reports the error.
    - name: Fail if the scan failed
      ansible.builtin.fail:
        msg: >-
          dr_drill_host_detection_command failed on {{ dr_drill_host_detection_host }} with status {{ __dr_drill_scan.rc | default('none') }}:
          {{ __dr_drill_scan.stderr | default(__dr_drill_scan.msg, true)
          | custodes.security_dr.hide_secrets(options={'command': dr_drill_host_detection_command}) }}
      when: __dr_drill_scan.rc | default(1) != 0

    - name: Wait until the alert reaches the emergency receiver
      custodes.security_dr.alert_receiver_info:
      module_defaults:
        custodes.security_dr.alert_receiver_info: "{{ dr_drill_host_detection_receiver | combine(__dr_drill_search) }}"
      vars:
        __dr_drill_search:
          marker: "{{ __dr_drill_miner_marker }}"
          since: "{{ __dr_drill_start_time | float }}"
          wait: "{{ dr_drill_host_detection_objective }}"
      delegate_to: localhost
      become: false
      register: __dr_drill_delivery

    - name: Fail if the alert did not reach the emergency receiver
      ansible.builtin.fail:
        msg: >-
          {{ dr_drill_host_detection_host }} ran a program named xmrig, but after {{ dr_drill_host_detection_objective }} s the
          {{ dr_drill_host_detection_receiver.type }} receiver has no alert about it. {{ __dr_drill_delivery.problem }}
          The scan {{ 'reported' if __dr_drill_miner_marker in __dr_drill_scan.stdout else 'did not list' }} the program.
          {{ __dr_drill_scan.stdout_lines | select('match', 'Log store|Webhooks|NOT SCANNED|.*Next attempt in') | join(' ') }}
          On the host, check the output of custodes detect --last and of journalctl -u custodes-detection.service.
      when: not __dr_drill_delivery.arrived

    - name: Record the result of the host detection drill
      custodes.security_dr.drill_part:
        result: "{{ 'alert' | custodes.security_dr.drill_result(**__dr_drill_values) }}"
      vars:
        __dr_drill_values:
          since: "{{ __dr_drill_start_time | float }}"
          delivery: "{{ __dr_drill_delivery }}"
          description: "xmrig on {{ dr_drill_host_detection_host }} reported to the {{ dr_drill_host_detection_receiver.type }} receiver"

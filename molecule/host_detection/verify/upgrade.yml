---
- name: Record the state before the upgrade
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Read the baseline
      ansible.builtin.slurp:
        src: /var/lib/custodes/detection/baseline.json
      register: baseline_before

    - name: Make every webhook accept requests again
      lab_control:
        first: {status: 200}
        second: {status: 200}
        third: {status: 200}
      run_once: true

- name: Deploy an additional webhook and a faster timer
  ansible.builtin.import_playbook: ../../../playbooks/deploy_host_detection.yml
  vars:
    host_detection_hosts: fleet
    host_detection_on_calendar: "*:*:0/5"
    host_detection_randomized_delay: 0s
    host_detection_delivery:
      when: degraded
      to: first
      hold_seconds: "{{ lab_hold_seconds }}"
      destinations: "{{ lab_destinations + lab_more_destinations }}"

- name: Check the state after the upgrade
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop the timer
      ansible.builtin.systemd_service:
        name: custodes-detection.timer
        state: stopped

    - name: Verify that the queued events were kept and are delivered now
      lab_check_events:
        # Allow findings about the systemd units that the upgrade changed.
        allowed_rules: [infrastructure.*, delivery.rejected, persistence.unit, schedule.timer]

    - name: Read the baseline again
      ansible.builtin.slurp:
        src: /var/lib/custodes/detection/baseline.json
      register: baseline_after

    - name: Verify that the baseline is unchanged
      ansible.builtin.assert:
        that: baseline_after.content == baseline_before.content

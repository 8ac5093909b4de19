---
- name: Record the state before the upgrade
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Read the checksum of the baseline
      ansible.builtin.raw: sha256sum /var/lib/custodes/detection/baseline.json
      changed_when: false
      register: baseline_before

    - name: Make every webhook accept requests again
      lab_control:
        first: {status: 200}
        second: {status: 200}
        third: {status: 200}

- name: Deploy an additional webhook and a faster timer
  ansible.builtin.import_playbook: ../../../playbooks/deploy_host_detection.yml
  vars:
    host_detection_hosts: app-1
    host_detection_on_calendar: "*:*:0/5"
    host_detection_randomized_delay: 0s
    host_detection_delivery:
      when: degraded
      to: first
      hold_seconds: "{{ lab_hold_seconds }}"
      destinations: "{{ lab_destinations + lab_more_destinations }}"

- name: Check the state after the upgrade
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop the timer
      ansible.builtin.raw: systemctl stop custodes-detection.timer
      changed_when: true

    - name: Verify that the queued events were kept and are delivered now
      lab_check_events:
        # Allow findings about the systemd units that the upgrade changed.
        allowed_rules: [infrastructure.*, delivery.rejected, persistence.unit, schedule.timer]

    - name: Read the checksum of the baseline again
      ansible.builtin.raw: sha256sum /var/lib/custodes/detection/baseline.json
      changed_when: false
      register: baseline_after

    - name: Verify that the baseline is unchanged
      ansible.builtin.assert:
        that: baseline_after.stdout == baseline_before.stdout

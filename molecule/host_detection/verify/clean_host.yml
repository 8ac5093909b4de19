---
- name: Assess the hosts after the deployment
  ansible.builtin.import_playbook: ../../../playbooks/assess_hosts.yml
  vars:
    host_detection_hosts: fleet

- name: Check the assessment of clean hosts
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Verify that every host is clean
      ansible.builtin.assert:
        that:
          - lab_assessment.hosts | map(attribute='name') | sort == groups['fleet'] | sort
          - lab_assessment.hosts | map(attribute='verdict') | unique == ['clean']
          - lab_assessment.findings == []
        fail_msg: "{{ lab_assessment | to_json }}"

- name: Scan clean hosts
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop the active timer, so that only these tasks start scans
      ansible.builtin.raw: systemctl is-active custodes-detection.timer && systemctl stop custodes-detection.timer
      changed_when: true

    - name: Run ten scans on the first host, and one scan on the other
      ansible.builtin.raw: for number in $(seq {{ 10 if inventory_hostname == 'app-1' else 1 }}); do systemctl start custodes-detection.service || exit; done
      changed_when: true

    - name: Verify that the only event is the new baseline
      lab_check_events:
        scan: false
        expected:
          - rule: baseline.written
            technique: ""
            mentions: ""
        allowed_rules: []
        delivered: never

    - name: Print the last report as JSON
      ansible.builtin.raw: custodes detect --last --json
      register: last
      changed_when: false

    - name: Verify that there are no findings and no blind spots, and that the log store is ready
      ansible.builtin.assert:
        that:
          - report.counts.values() | sum == 0
          - report.blind_spots | length == 0
          - report.log_store == 'ready'
          - report.baseline.state == 'compared'
          - report.problem is none
      vars:
        report: "{{ last.stdout | from_json }}"

    - name: Run a scan that records nothing
      ansible.builtin.raw: custodes detect
      changed_when: false

---
- name: Simulate an intruder while the log store is down
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop the log store
      lab_control:
        switch/loki: {state: down}
      run_once: true

    - name: Simulate the intruder
      ansible.builtin.raw: python3 /srv/lab/intruder.py plant
      register: planted
      changed_when: true

    - name: Verify that every change is found and sent once
      lab_check_events:
        expected: "{{ planted.stdout | from_json }}"
        # Allow findings about the planted timer's service and about the unavailable log store.
        allowed_rules: [persistence.unit, schedule.timer, infrastructure.*]

    - name: Print the last report as text
      ansible.builtin.raw: custodes detect --last
      register: last
      changed_when: false

    - name: Verify that the report contains no terminal control characters
      ansible.builtin.assert:
        that:
          - "'xmrig' in last.stdout"
          - last.stdout is not search('\x1b|\u202e')

    - name: Verify that no finding is sent again
      lab_check_events:
        allowed_rules: []

- name: Assess the hosts during the intrusion
  ansible.builtin.import_playbook: ../../../playbooks/assess_hosts.yml
  vars:
    host_detection_hosts: fleet

- name: Check the assessment, and remove the intruder
  hosts: fleet
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Verify that the assessment has an open finding for each rule that the intruder has triggered
      ansible.builtin.assert:
        that: planted_rules is subset(open_findings | map(attribute='rule'))
        fail_msg: "{{ lab_assessment | to_json }}"
      vars:
        planted_rules: "{{ planted.stdout | from_json | map(attribute='rule') }}"
        open_findings: "{{ lab_assessment.findings | selectattr('state', 'eq', 'open') | selectattr('hosts', 'contains', inventory_hostname) }}"

    - name: Undo the intruder's changes
      ansible.builtin.raw: python3 /srv/lab/intruder.py remove
      changed_when: true

    - name: Verify that each finding is reported as resolved once
      lab_check_events:
        expected: "{{ planted.stdout | from_json }}"
        state: resolved
        allowed_rules: [persistence.unit, schedule.timer, schedule.cron]

    - name: Verify that the return of the deleted job is the only finding about a cron job
      ansible.builtin.command: custodes detect --last --json
      register: returned
      changed_when: false
      failed_when: >-
        (returned.stdout | from_json).findings | selectattr('rule', 'eq', 'schedule.cron') | map(attribute='subject') | list != ['/etc/cron.d/nightly-report']

    - name: Read the requests of the first webhook
      ansible.builtin.uri:
        url: "{{ lab_control }}/first"
      register: first
      delegate_to: localhost
      become: false
      run_once: true

    - name: Verify that the webhook received the token
      ansible.builtin.assert:
        that: first.json.arrived | map(attribute='authorization_sha256') | unique == [('Bearer ' ~ lab_token) | hash('sha256')]

    - name: Verify that the host's logs do not contain the token
      ansible.builtin.shell:
        cmd: grep --files-with-matches --fixed-strings --file=- <(journalctl --quiet --no-pager) /var/log/security/*.log
        stdin: "{{ lab_token }}"
        executable: /bin/bash
      # Otherwise this task itself would log the token.
      no_log: true
      register: leaked
      changed_when: false
      failed_when: leaked.rc != 1

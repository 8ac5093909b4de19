---
- name: Kill a scan that the timer started
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Read the start time of the last scan
      ansible.builtin.raw: custodes detect --last --json
      register: before
      changed_when: false

    - name: Let every webhook hang
      lab_control:
        switch/loki: {state: down}
        first: {status: hang}
        second: {status: hang}
        third: {status: hang}
        fourth: {status: hang}

    - name: Add a cron job
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/timer
      changed_when: true

    - name: Start the timer
      ansible.builtin.raw: systemctl start custodes-detection.timer
      changed_when: true

    - name: Kill the scan that the timer starts
      ansible.builtin.raw: python3 /srv/lab/kill_while_sending.py {{ lab_webhooks | urlsplit('port') }}
      changed_when: true

    - name: Make the webhooks respond again
      lab_control:
        first: {status: 200}
        second: {status: 200}
        third: {status: 200}
        fourth: {status: 200}

    - name: Wait until the timer has started another scan
      ansible.builtin.raw: custodes detect --last --json
      register: after
      changed_when: false
      until: after is success and (after.stdout | from_json).started > (before.stdout | from_json).started and (after.stdout | from_json).delivery.waiting == 0
      retries: 120
      delay: 1

    - name: Stop the timer
      ansible.builtin.raw: systemctl stop custodes-detection.timer
      changed_when: true

    # The timer may have started a scan in the meantime. "systemctl start" waits until that scan ends.
    - name: Run scans until every alert is delivered
      ansible.builtin.raw: systemctl start custodes-detection.service; custodes detect --last --json
      register: last
      changed_when: false
      until: last is success and (last.stdout | from_json).delivery.waiting == 0
      retries: 10
      delay: 1

    - name: Verify that the finding of the killed scan is delivered
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/timer
        allowed_rules: [infrastructure.*, delivery.rejected, listener.unexpected]

- name: Tamper with the baseline
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Modify a checksum in the baseline
      ansible.builtin.replace:
        path: /var/lib/custodes/detection/baseline.json
        regexp: '(/etc/crontab.*?)[0-9a-f]{64}'
        replace: '\g<1>{{ "0" * 64 }}'

    - name: Verify that the modified baseline is reported
      lab_check_events:
        expected:
          - rule: baseline.damaged
            technique: T1565.001
            mentions: baseline.json
        # The delivery.rejected finding is resolved when the third webhook accepts an event again.
        # Without a baseline, the port of sshd is unknown.
        allowed_rules: [infrastructure.*, delivery.rejected, listener.unexpected]

    - name: Write a new baseline after the modification
      ansible.builtin.raw: custodes detect --rebaseline --yes
      changed_when: true

    - name: Verify that the finding is resolved and earlier changes are accepted
      lab_check_events:
        expected:
          - rule: baseline.damaged
            technique: T1565.001
            mentions: baseline.json
        state: resolved
        allowed_rules: ["*"]
        # The webhooks that hung are still in back-off.
        delivered: resolved_later

    - name: Remove the baseline
      ansible.builtin.raw: rm /var/lib/custodes/detection/baseline.json
      changed_when: true

    - name: Verify that the missing baseline is reported and not replaced
      lab_check_events:
        expected:
          - rule: baseline.missing
            technique: T1070.004
            mentions: baseline.json
        allowed_rules: [infrastructure.*, delivery.rejected, listener.unexpected]
        delivered: resolved_later

    - name: Write a new baseline after the removal
      ansible.builtin.raw: custodes detect --rebaseline --yes
      changed_when: true

    - name: Verify that the finding about the missing baseline is resolved
      lab_check_events:
        expected:
          - rule: baseline.missing
            technique: T1070.004
            mentions: baseline.json
        state: resolved
        allowed_rules: ["*"]
        # The webhooks that hung are still in back-off.
        delivered: resolved_later

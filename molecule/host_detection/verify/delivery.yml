---
- name: Simulate failures of the log store and the webhooks
  hosts: app-1
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Let the first webhook hang while the log store is down
      lab_control:
        first: {status: hang}

    - name: Add a cron job that the killed scan will find
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/killed
      changed_when: true

    - name: Kill the scan while it sends the finding
      ansible.builtin.raw: python3 /srv/lab/kill_while_sending.py {{ lab_webhooks | urlsplit('port') }} start
      changed_when: true

    - name: Make the first webhook respond again
      lab_control:
        first: {status: 200}

    - name: Verify that the next scan sends the finding and that it is logged once
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/killed

    - name: Start the log store
      lab_control:
        switch/loki: {state: up}

    - name: Verify that the recovery is reported to the webhook that received the outage alert
      lab_check_events:

    - name: Add a cron job while the log store is ready
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/held
      changed_when: true

    - name: Verify that nothing is sent while the log store is ready
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/held
        delivered: later
        allowed_rules: []

    - name: Let the log store hang before the hold time has passed
      lab_control:
        switch/loki: {state: hung}

    - name: Verify that the finding is sent now, because the log store may not have it
      lab_check_events:

    - name: Start the log store again
      lab_control:
        switch/loki: {state: up}

    - name: Verify that no finding is lost
      lab_check_events:

    - name: Add a cron job that the log store has time to receive
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/stored
      changed_when: true

    - name: Verify that the finding is logged
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/stored
        delivered: later
        allowed_rules: []

    - name: Wait until the hold time has passed
      ansible.builtin.pause:
        seconds: "{{ lab_hold_seconds + 1 }}"

    - name: Verify that the finding is no longer queued
      lab_check_events:
        delivered: never
        allowed_rules: []

    - name: Stop the log store after the hold time
      lab_control:
        switch/loki: {state: down}

    - name: Verify that the stored finding is not sent
      lab_check_events:

    - name: Let the first webhook answer 429 with a Retry-After of one second
      lab_control:
        first: {status: 429, retry_after: 1, times: 1}

    - name: Add a cron job for the rate-limited webhook
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/patience
      changed_when: true

    - name: Verify that the first webhook receives the finding after the pause
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/patience

    - name: Let the first webhook fail
      lab_control:
        first: {status: 500}

    - name: Add a cron job for the second webhook
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/broken
      changed_when: true

    - name: Verify that the second webhook receives the finding
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/broken

    - name: Let the second webhook hang
      lab_control:
        second: {status: hang}

    - name: Add a cron job for the third webhook
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/hanging
      changed_when: true

    - name: Verify that the third webhook receives the finding
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/hanging

    - name: Let the third webhook refuse requests
      lab_control:
        third: {status: 400}

    - name: Add a cron job that no webhook accepts
      ansible.builtin.raw: printf "0 5 * * * root /bin/true\n" > /etc/cron.d/refused
      changed_when: true

    - name: Verify that the finding stays queued
      lab_check_events:
        expected:
          - rule: schedule.cron
            technique: T1053.003
            mentions: /etc/cron.d/refused
        delivered: later

    - name: Verify that the refusal is reported as a finding
      lab_check_events:
        delivered: later
        allowed_rules: [delivery.rejected]

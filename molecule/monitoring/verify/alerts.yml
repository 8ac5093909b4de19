---
- name: Check the alerts about the failed host
  hosts: mon-1
  gather_facts: false
  tasks:
    - name: Wait for the alerts that the host is down
      lab_arrived:
        webhook: second
        patterns:
          - {status: firing, labels: {alertname: PrometheusDown}}
          - {status: firing, labels: {alertname: AlertmanagerDown}}
        since: "{{ killed_at }}"
        within: 60

    - name: Wait until the watchdog's webhook names the host
      lab_arrived:
        webhook: emergency
        patterns: [Prometheus mon-1]
        since: "{{ killed_at }}"
        within: 120

    - name: Wait for the alert that the first webhook fails
      lab_arrived:
        webhook: second
        patterns:
          - {status: firing, labels: {alertname: AlertmanagerDeliveryFailing}}
        since: "{{ killed_at }}"
        within: 120

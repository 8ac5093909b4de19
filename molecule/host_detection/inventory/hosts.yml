---
# An operator's inventory. The hosts and the variables lab_… are in the inventory that "create" generates.
all:
  vars:
    lab_ca_on_host: /etc/ssl/lab-ca.pem
    lab_destinations:
      - name: first
        url: "{{ lab_webhooks }}/first"
        token_credential: webhook
        ca_cert: "{{ lab_ca_on_host }}"
        timeout: 10
      - name: second
        url: "{{ lab_webhooks }}/second"
        token_credential: webhook
        ca_cert: "{{ lab_ca_on_host }}"
        timeout: 10
      - name: third
        url: "{{ lab_webhooks }}/third"
        token_credential: webhook
        ca_cert: "{{ lab_ca_on_host }}"
        timeout: 10
    # The destination that upgrade.yml adds.
    lab_more_destinations:
      - name: fourth
        url: "{{ lab_webhooks }}/fourth"
        token_credential: webhook
        ca_cert: "{{ lab_ca_on_host }}"
        timeout: 10
    # The names of all webhooks, for lab_check_events.
    lab_webhook_names: [first, second, third, fourth]
    lab_hold_seconds: 5
    lab_assessment: "{{ lookup('ansible.builtin.file', lab_directory ~ '/host-assessment.json') | from_json }}"
fleet:
  vars:
    host_detection_rollout_directory: "{{ lab_directory }}/rollout"
    host_detection_assess_directory: "{{ lab_directory }}"
    host_detection_infrastructure:
      timeout: 5
      log_store:
        type: loki
        url: "{{ lab_log_store }}"
        ca_cert: "{{ lab_ca_on_host }}"
    host_detection_delivery:
      when: degraded
      to: first
      hold_seconds: "{{ lab_hold_seconds }}"
      destinations: "{{ lab_destinations }}"
    host_detection_credentials:
      webhook: "{{ lab_token }}"

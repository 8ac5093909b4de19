---
- name: Resolve DR_DRILL_TEST
  custodes.security_dr.alertmanager_alert:
    url: "{{ dr_drill_alertmanagers | first }}"
    ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default(omit) }}"
    url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
    url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
    labels: "{{ {'alertname': 'DR_DRILL_TEST', 'drill': __dr_drill_alert_marker} | combine(dr_drill_alerting_labels) }}"
    state: resolved
  # If this fails, the alert still expires at its end time.
  failed_when: false
  when: not ansible_check_mode

---
- name: Check that the receiver responds before sending DR_DRILL_TEST
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine({'marker': __dr_drill_alert_marker, 'wait': 0}) }}"
  register: __dr_drill_receiver_check
  failed_when: __dr_drill_receiver_check.msg is defined or __dr_drill_receiver_check.problem | default('') | length > 0

- name: Send the DR_DRILL_TEST alert
  custodes.security_dr.alertmanager_alert:
    url: "{{ dr_drill_alertmanagers | first }}"
    ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default(omit) }}"
    url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
    url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
    labels: "{{ __dr_drill_labels }}"
    annotations:
      summary: This is a drill by {{ dr_drill_operator }}. Acknowledge the alert. No other action is needed.
    duration: "{{ dr_drill_alerting_acknowledge_wait | int + 300 }}"
  check_mode: "{{ __dr_drill_rehearsal or ansible_check_mode }}"
  register: __dr_drill_sent
  vars:
    __dr_drill_labels: "{{ {'alertname': 'DR_DRILL_TEST', 'drill': __dr_drill_alert_marker} | combine(dr_drill_alerting_labels) }}"

- name: Wait until DR_DRILL_TEST reaches the receiver
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine(__dr_drill_search) }}"
  vars:
    __dr_drill_search: {marker: "{{ __dr_drill_alert_marker }}", since: "{{ __dr_drill_sent.sent }}", wait: "{{ dr_drill_alerting_objective }}"}
  register: __dr_drill_delivery
  when: not __dr_drill_rehearsal

- name: Fail if DR_DRILL_TEST did not arrive
  ansible.builtin.fail:
    msg: >-
      DR_DRILL_TEST did not arrive at the {{ dr_drill_receiver.type }} receiver within {{ dr_drill_alerting_objective }} s, although Alertmanager accepted it.
      {{ __dr_drill_delivery.problem }} Check Alertmanager's log and routes (docs/guides/monitoring.md).
  when: not __dr_drill_rehearsal and not __dr_drill_delivery.arrived

- name: Record the result of the alerting drill
  custodes.security_dr.drill_part:
    result: "{{ 'alert' | custodes.security_dr.drill_result(since=__dr_drill_sent.sent, delivery=__dr_drill_delivery, description='DR_DRILL_TEST') }}"
  when: not __dr_drill_rehearsal

- name: Wait until a person acknowledges DR_DRILL_TEST
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine(__dr_drill_search) }}"
  vars:
    __dr_drill_search:
      marker: "{{ __dr_drill_alert_marker }}"
      since: "{{ __dr_drill_sent.sent }}"
      acknowledged: true
      wait: "{{ dr_drill_alerting_acknowledge_wait }}"
  register: __dr_drill_acknowledged
  failed_when: __dr_drill_acknowledged.msg is defined or not __dr_drill_acknowledged.arrived
  when: not __dr_drill_rehearsal and dr_drill_alerting_acknowledged | bool

- name: Record the time to acknowledge
  custodes.security_dr.drill_part:
    result:
      measurements: {acknowledged_seconds: "{{ __dr_drill_acknowledged.seconds }}"}
  when: not __dr_drill_rehearsal and dr_drill_alerting_acknowledged | bool

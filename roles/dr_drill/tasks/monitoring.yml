---
- name: Check that the receiver responds before stopping Prometheus
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine({'marker': __dr_drill_marker, 'wait': 0}) }}"
  register: __dr_drill_receiver_check
  failed_when: __dr_drill_receiver_check.msg is defined or __dr_drill_receiver_check.problem | default('') | length > 0

- name: Search Alertmanager for an earlier alert from the secondary Prometheus server
  custodes.security_dr.alertmanager_alert_info:
    urls: "{{ dr_drill_alertmanagers }}"
    ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default(omit) }}"
    url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
    url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
    labels: "{{ dr_drill_monitoring_labels }}"
  register: __dr_drill_already_firing

- name: Search the receiver for an earlier alert
  custodes.security_dr.alert_receiver_info:
  module_defaults:
    custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine({'marker': dr_drill_monitoring_labels.alertname, 'wait': 0}) }}"
  register: __dr_drill_earlier_alert
  # After a failed search, an earlier alert would count as the delivery.
  failed_when: __dr_drill_earlier_alert.msg is defined or __dr_drill_earlier_alert.problem | default('') | length > 0

- name: Fail if there is an earlier alert
  ansible.builtin.fail:
    msg: >-
      {{ dr_drill_monitoring_labels.alertname }} is already firing, or the {{ dr_drill_receiver.type }} receiver still has an earlier alert with this name.
      The drill cannot distinguish that alert from the alert that the drill causes. No fault was injected.
      Wait until the alert has resolved, and delete old alerts from the receiver.
  when: __dr_drill_already_firing.alerts | length > 0 or __dr_drill_earlier_alert.arrived

- name: Stop the primary Prometheus server (in a rehearsal, check the commands but do not run them)
  ansible.builtin.include_tasks: fault.yml
  vars:
    __dr_drill_state: injected

- name: Wait for the alert from the secondary Prometheus server
  when: not __dr_drill_rehearsal
  block:
    - name: Wait until the alert reaches Alertmanager
      custodes.security_dr.alertmanager_alert_info:
        urls: "{{ dr_drill_alertmanagers }}"
        ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default(omit) }}"
        url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
        url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
        labels: "{{ dr_drill_monitoring_labels }}"
        wait: "{{ dr_drill_monitoring_objective }}"
      register: __dr_drill_alert

    - name: Fail if the alert did not reach Alertmanager
      ansible.builtin.fail:
        msg: >-
          The primary Prometheus server is stopped, but after {{ dr_drill_monitoring_objective }} s no Alertmanager has an alert with the labels
          {{ dr_drill_monitoring_labels }}. The secondary server does not monitor the primary one. Check its targets and rules (docs/guides/monitoring.md).
      when: __dr_drill_alert.alerts | length == 0

    - name: Wait until the alert reaches the receiver
      custodes.security_dr.alert_receiver_info:
      module_defaults:
        custodes.security_dr.alert_receiver_info: "{{ dr_drill_receiver | combine(__dr_drill_search) }}"
      vars:
        __dr_drill_search:
          marker: "{{ dr_drill_monitoring_labels.alertname }}"
          since: "{{ __dr_drill_start_time | float }}"
          wait: "{{ dr_drill_monitoring_objective }}"
      register: __dr_drill_delivery

    - name: Fail if the alert did not reach the receiver
      ansible.builtin.fail:
        msg: >-
          Alertmanager has the alert {{ dr_drill_monitoring_labels.alertname }}, but it did not arrive at the {{ dr_drill_receiver.type }} receiver within
          {{ dr_drill_monitoring_objective }} s. {{ __dr_drill_delivery.problem }} Check Alertmanager's log and routes (docs/guides/monitoring.md).
      when: not __dr_drill_delivery.arrived

    - name: Record the result of the monitoring drill
      custodes.security_dr.drill_part:
        result: "{{ 'alert' | custodes.security_dr.drill_result(**__dr_drill_values) }}"
      vars:
        __dr_drill_values:
          since: "{{ __dr_drill_start_time | float }}"
          delivery: "{{ __dr_drill_delivery }}"
          description: "{{ dr_drill_monitoring_labels.alertname }} since {{ (__dr_drill_alert.alerts | first).startsAt }}"

---
# In each test, the first attempt is at 200 s.
rule_files: [../../../roles/monitoring_rules/files/monitoring-health.rules.yml]
evaluation_interval: 10s
tests:
  - name: 'AlertmanagerDeliveryFailing: fires for the second timeout'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="webhook", reason="other"}
        values: '0x22 1x2 2x2 3x2'
    promql_expr_test:
      - eval_time: 260s
        expr: sum(count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1h])) or vector(0)
        exp_samples: [{labels: '{}', value: 0}]
      - eval_time: 270s
        expr: count(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"})
        exp_samples: [{labels: '{}', value: 1}]

  - name: 'AlertmanagerDeliveryFailing: does not fire for one failed notification and a restart'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="webhook"}
        values: '0x19 1x9 0x50'
    promql_expr_test:
      - eval_time: 800s
        expr: sum(count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1h])) or vector(0)
        exp_samples: [{labels: '{}', value: 0}]

  - name: 'AlertmanagerDeliveryFailing: fires for a mail that never ends'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_total{job="alertmanager", instance="a", integration="email"}
        values: '0x19 1x60'
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="email", reason="other"}
        values: '0x80'
      - series: alertmanager_notification_requests_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
    promql_expr_test:
      - eval_time: 260s
        expr: count(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"})
        exp_samples: [{labels: '{}', value: 1}]
      - eval_time: 600s
        expr: count(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"})
        exp_samples: [{labels: '{}', value: 1}]

  - name: 'AlertmanagerDeliveryFailing: does not fire for a mail that takes 30 s'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_total{job="alertmanager", instance="a", integration="email"}
        values: '0x19 1x60'
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="email", reason="other"}
        values: '0x80'
      - series: alertmanager_notification_requests_total{job="alertmanager", instance="a", integration="email"}
        values: '0x22 1x57'
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
    promql_expr_test:
      - eval_time: 800s
        expr: sum(count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1h])) or vector(0)
        exp_samples: [{labels: '{}', value: 0}]

  - name: 'AlertmanagerDeliveryFailing: does not fire for a resolved alert that is not sent'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_total{job="alertmanager", instance="a", integration="email"}
        values: '0x19 1x60'
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="email", reason="other"}
        values: '0x80'
      - series: alertmanager_notification_requests_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
      - series: alertmanager_alerts{job="alertmanager", instance="a", state="active"}
        values: '1x16 0x63'
    promql_expr_test:
      - eval_time: 800s
        expr: sum(count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1h])) or vector(0)
        exp_samples: [{labels: '{}', value: 0}]

  - name: 'AlertmanagerDeliveryFailing: does not fire if only the end of the group shows the resolved alert'
    interval: 10s
    input_series:
      - series: alertmanager_notifications_total{job="alertmanager", instance="a", integration="email"}
        values: '0x19 1x60'
      - series: alertmanager_notifications_failed_total{job="alertmanager", instance="a", integration="email", reason="other"}
        values: '0x80'
      - series: alertmanager_notification_requests_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="a", integration="email"}
        values: '0x80'
      - series: alertmanager_dispatcher_aggregation_groups{job="alertmanager", instance="a"}
        values: '1x22 0x57'
    promql_expr_test:
      - eval_time: 800s
        expr: sum(count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1h])) or vector(0)
        exp_samples: [{labels: '{}', value: 0}]

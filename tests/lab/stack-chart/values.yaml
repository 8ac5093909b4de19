---
prometheus:
  prometheusSpec: {replicas: 1}
  serviceMonitor: {interval: 30s}
alertmanager:
  alertmanagerSpec: {replicas: 1}
  serviceMonitor: {interval: 30s}
  config:
    route:
      group_by: [namespace]
      group_wait: 30s
      group_interval: 5m
      receiver: "null"
      routes: [{receiver: "null", matchers: [alertname="Watchdog"]}]
    receivers: [{name: "null"}]

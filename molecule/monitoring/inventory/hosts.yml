---
# The variables that an operator sets. The playbook "create" writes the hosts and lab_… to its own inventory.
# The groups give the Alertmanagers, their peers and the watchdog's servers.
all:
  vars:
    lab_ca_on_host: /etc/ssl/lab-ca.pem
    lab_curl: curl --silent --netrc-optional --netrc-file /etc/custodes/monitoring/netrc --cacert /etc/custodes/monitoring/ca.pem
prometheus:
  vars:
    monitoring_rules_install: true
    monitoring_rules_components: [alertmanager]
    monitoring_rules_targets:
      prometheus: ["mon-1:9090", "mon-2:9090"]
      alertmanager: ["mon-1:9093", "mon-2:9093"]
    monitoring_rules_dashboard_directory: /var/lib/grafana/dashboards
alertmanager:
  vars:
    alertmanager_routes_install: true
    alertmanager_routes_receivers:
      first: {type: webhook, url: "{{ lab_webhooks }}/first", token_secret: webhook, ca_cert: "{{ lab_ca_on_host }}"}
      second: {type: webhook, url: "{{ lab_webhooks }}/second", token_secret: webhook, ca_cert: "{{ lab_ca_on_host }}"}
      outside: {type: heartbeat, url: "{{ lab_webhooks }}/heartbeat", token_secret: webhook, ca_cert: "{{ lab_ca_on_host }}"}
    alertmanager_routes_critical: [first, second]
    alertmanager_routes_default: [second]
    alertmanager_routes_watchdog: [outside]
    alertmanager_routes_secrets:
      webhook: "{{ lab_token }}"
watchdog:
  vars:
    # Alertmanager has no heartbeat until Prometheus has sent the first one.
    watchdog_verify: false
    watchdog_delivery:
      destinations:
        - {name: emergency, url: "{{ lab_webhooks }}/emergency", token_credential: emergency, ca_cert: "{{ lab_ca_on_host }}"}
    watchdog_credentials:
      emergency: "{{ lab_token }}"

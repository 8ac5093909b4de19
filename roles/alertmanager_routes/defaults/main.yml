---
alertmanager_routes_state: present
alertmanager_routes_receivers: {}
alertmanager_routes_default: []
alertmanager_routes_critical: []
alertmanager_routes_watchdog: []
alertmanager_routes_secrets: {}
alertmanager_routes_smtp: {}
alertmanager_routes_config: {}
alertmanager_routes_templates: {}
alertmanager_routes_mute_time_intervals: {}
alertmanager_routes_install: false
alertmanager_routes_login: true
alertmanager_routes_peers: "{{ __alertmanager_routes_derived.settings.alertmanager_routes_peers | default([]) }}"
alertmanager_routes_config_file: /etc/prometheus/alertmanager.yml
alertmanager_routes_amtool: amtool
alertmanager_routes_service: prometheus-alertmanager.service
alertmanager_routes_group: prometheus
alertmanager_routes_reload: true
alertmanager_routes_url: http://127.0.0.1:9093
alertmanager_routes_ca_cert: null

---
__alertmanager_routes_package: prometheus-alertmanager
__alertmanager_routes_peer_pattern: '(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}$'
__alertmanager_routes_password: "{{ lookup('custodes.security_dr._call', 'monitoring.login.provide_password') }}"
__alertmanager_routes_demanded: "{{ __alertmanager_routes_password if __alertmanager_routes_login.demands else '' }}"
__alertmanager_routes_settings:
  - "{{ alertmanager_routes_receivers }}"
  - "{{ alertmanager_routes_default }}"
  - "{{ alertmanager_routes_critical }}"
  - "{{ alertmanager_routes_watchdog }}"
  - "{{ alertmanager_routes_smtp }}"
  - "{{ alertmanager_routes_config }}"
  - "{{ alertmanager_routes_templates }}"
  - "{{ alertmanager_routes_mute_time_intervals }}"
  - "{{ alertmanager_routes_install | bool }}"
  - "{{ alertmanager_routes_state == 'absent' }}"
__alertmanager_routes_managed: "{{ __alertmanager_routes_settings is any or not __alertmanager_routes_optional | default(false) }}"

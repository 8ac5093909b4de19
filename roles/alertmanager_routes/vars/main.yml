---
__alertmanager_routes_package: prometheus-alertmanager
__alertmanager_routes_drop_in: "/etc/systemd/system/{{ alertmanager_routes_service }}.d/custodes-peers.conf"
__alertmanager_routes_peer_pattern: '(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}$'
__alertmanager_routes_pid: "{{ __alertmanager_routes_unit.stdout | regex_search('(?m)^MainPID=(\\d+)$', '\\1') | default(['0'], true) | first }}"
__alertmanager_routes_peers_changed: "{{ __alertmanager_routes_drop_in_written is changed or __alertmanager_routes_drop_in_removed is changed }}"
__alertmanager_routes_arguments: "{{ (__alertmanager_routes_cmdline.content | default('') | b64decode).split('\0') }}"
__alertmanager_routes_peers_stale: >-
  {{ 'NeedDaemonReload=yes' in __alertmanager_routes_unit.stdout
  or (__alertmanager_routes_has_peers and __alertmanager_routes_pid != '0'
  and alertmanager_routes_peers | map('regex_replace', '^', '--cluster.peer=') | difference(__alertmanager_routes_arguments) | length > 0) }}
__alertmanager_routes_has_peers: "{{ alertmanager_routes_peers | length > 0 and alertmanager_routes_state == 'present' }}"
__alertmanager_routes_settings:
  - "{{ alertmanager_routes_receivers }}"
  - "{{ alertmanager_routes_default }}"
  - "{{ alertmanager_routes_critical }}"
  - "{{ alertmanager_routes_watchdog }}"
  - "{{ alertmanager_routes_smtp }}"
  - "{{ alertmanager_routes_config }}"
  - "{{ alertmanager_routes_templates }}"
  - "{{ alertmanager_routes_mute_time_intervals }}"
  - "{{ alertmanager_routes_replace | bool }}"
  - "{{ alertmanager_routes_install | bool }}"
  - "{{ alertmanager_routes_state == 'absent' }}"
__alertmanager_routes_managed: "{{ __alertmanager_routes_settings is any or not __alertmanager_routes_optional | default(false) }}"

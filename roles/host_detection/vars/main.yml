---
__host_detection_agent: /usr/local/bin/custodes
__host_detection_config_file: /etc/custodes/detect.json

# The user prometheus owns /var/lib/prometheus, and could replace a subdirectory with a link that systemd cannot resolve. The service would
# then fail to start, so the unit names the directory that this user cannot replace.
__host_detection_writable_metrics_path: "{{ host_detection_metrics_directory | regex_replace('^/var/lib/prometheus/.*', '/var/lib/prometheus') }}"
# The scanner refuses an endpoint that is listed twice, so the operator's own entry wins.
__host_detection_certificates: "{{ host_detection_infrastructure.certificates | default([]) }}"
__host_detection_own_endpoints: "{{ __host_detection_certificates | map(attribute='endpoint', default='') | list }}"
__host_detection_served:
  certificates: "{{ __host_detection_certificates + host_detection_endpoints | rejectattr('endpoint', 'in', __host_detection_own_endpoints) | list }}"
# JSON turns a date without quotes into text.
__host_detection_config: >-
  {{ {
    'state_directory': host_detection_state_directory,
    'log_directory': host_detection_log_directory,
    'metrics_file': (host_detection_metrics_directory ~ '/host_detection.prom') if host_detection_metrics_directory | length > 0 else none,
    'reminder_hours': host_detection_reminder_hours | custodes.security_dr._call('inputs.texts.duration', 'host_detection_reminder_hours', 'h'),
    'log_max_bytes': host_detection_log_max_bytes | int,
    'log_keep': host_detection_log_keep | int,
    'processes': host_detection_processes,
    'listeners': host_detection_listeners,
    'persistence': host_detection_persistence,
    'accept_package_changes': host_detection_accept_package_changes | bool,
    'infrastructure': host_detection_infrastructure | combine(__host_detection_served if host_detection_endpoints else {}),
    'allow': host_detection_allow | to_json | from_json,
    'delivery': host_detection_delivery,
  } }}
__host_detection_request:
  command: detect
  path: "{{ __host_detection_agent }}"
  interpreter: "{{ host_detection_python | default(omit, true) }}"
  config: "{{ __host_detection_config }}"
  credentials: "{{ host_detection_credentials }}"
  digest_key: "{{ host_detection_digest_key }}"
  units:
    - custodes-detection.service
    - custodes-detection.timer
    - custodes-resident.service
    - custodes-sweep.service
    - custodes-sweep.timer
  verify: "{{ host_detection_verify | bool }}"
  state: "{{ host_detection_state }}"
  purge: "{{ host_detection_purge | bool }}"

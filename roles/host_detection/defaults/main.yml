---
# Set to "absent" to remove host detection. The findings are kept unless host_detection_purge is true.
host_detection_state: present
host_detection_purge: false

# Scanner settings. meta/argument_specs.yml describes every option.
host_detection_processes: {}
host_detection_listeners: {}
host_detection_persistence: {}
# If a changed file matches its checksum in dpkg or rpm, lower the severity of the finding to "info".
host_detection_accept_package_changes: true
# Findings to ignore: [{rule: "process.*", subject: "/opt/x*", reason: "…", expires: "2027-01-01"}]
host_detection_allow: []
# Servers and certificates that this host checks: log_store, vault, prometheus, alertmanager, certificates.
# The role checks the nodes of the group vault and the primary log backend by default.
host_detection_infrastructure: "{{ __host_detection_derived.settings.host_detection_infrastructure | default({}) }}"
# More certificates to check. rotate_root_ca --check writes an inventory with the listeners of each host.
host_detection_endpoints: []
# Webhooks that receive high and critical findings, and the other findings while the log store is not ready:
# {destinations: [{name: …, type: slack, url_credential: …}]}
host_detection_delivery: {}
# Secrets, keyed by name. The options above refer to a secret by its name, for example url_credential: NAME.
# Encrypt the secrets with ansible-vault.
host_detection_credentials: {}
# Secret for the digests in findings, equal on all hosts. If empty, a host keeps its key, and a new host gets that of the fleet.
host_detection_digest_key: ""

# Hours after which an open finding is reported again.
host_detection_reminder_hours: 24

host_detection_on_calendar: "*:0/5"
# Schedule of the sweep, which reads all packaged files. It starts up to an hour later, and must run at least every three days.
host_detection_sweep_on_calendar: "03:00"
# Maximum random delay before each run, so that the hosts do not all contact the log store simultaneously.
host_detection_randomized_delay: 30s
# If a run exceeds this time limit, systemd stops the run and marks it as failed.
host_detection_timeout: 2min
# If a play has not reached end_changes this long after begin_changes, the scanner reports its changes.
host_detection_changes_timeout: 15min
# The kernel kills a run that exceeds this memory limit.
host_detection_memory_max: 128M
# Keep the scanner in memory between scans. This takes up to 30 MiB permanently, and halves the CPU time of a scan.
host_detection_resident: true
# Run the agent to verify each change.
host_detection_verify: true

# Directory for the baseline, the recorded findings and the queued webhook events.
host_detection_state_directory: /var/lib/custodes/detection
# Directory for alerts.log and degraded-mode.log, the size at which alerts.log is rotated, and the number of rotated
# files to keep.
host_detection_log_directory: /var/log/security
host_detection_log_max_bytes: 10485760
host_detection_log_keep: 5
# Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
# With the default, the role uses the directory of the running exporter.
host_detection_metrics_directory: /var/lib/prometheus/node-exporter

# Python interpreter (3.9 or newer) for the agent. If empty, the role keeps the installed agent's interpreter, or falls
# back to /usr/bin/python3.
host_detection_python: ""

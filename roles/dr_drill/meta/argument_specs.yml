---
argument_specs:
  main:
    short_description: (Internal) Fail if the role is run directly instead of through its playbook
    description:
      - This entry point always fails. Use C(playbooks/dr_drill.yml), which runs the role's steps in order. The options are
        documented under the other entry points.
    options: {}
  preflight:
    short_description: Check that the drill may start
    description:
      - First step of C(playbooks/dr_drill.yml). See docs/guides/drills.md for examples.
    options: &options
      dr_drill_parts:
        description: >-
          Parts to run. Unless you set this list, only the configured parts and those of O(dr_drill_plan) run.
          C(--tags) and C(--skip-tags) narrow this list. The optional part V(failover) moves the production Vault to the
          second site and back.
        type: list
        elements: str
        default: ["vault", "logs", "certificates", "alerting", "host_detection", "monitoring"]
      dr_drill_plan:
        description:
          - The parts that a dry run has found on the hosts. Load the file that it has written with C(-e @drill.yml).
          - Each of the other variables wins over the plan.
        type: dict
        default: {}
        version_added: 1.5.0
      dr_drill_mode:
        description:
          - V(rehearsal) is a dry run, which only checks the prerequisites.
          - V(drill) measures the recovery, and is the default of a kit's C(dr-drill.yml).
        type: str
        choices: [rehearsal, drill]
        default: "rehearsal"
      dr_drill_operator:
        description: Operator's name for the record. Defaults to the user on the controller.
        type: str
        default: ""
      dr_drill_reason:
        description: Reason for the drill, for the record.
        type: str
        default: ""
      dr_drill_approver:
        description: Name of the person who approved the drill, for the record.
        type: str
        default: ""
      dr_drill_participants:
        description: Names of the other people who take part, for the record.
        type: list
        elements: str
        default: []
      dr_drill_environment:
        description:
          - Name of the environment, such as V(production).
        type: str
        default: ""
      dr_drill_confirm:
        description: >-
          Name of the environment, which confirms the drill and its failover. Without it, the drill asks on the terminal.
          A dry run needs no confirmation, and neither do the parts V(vault) and V(alerting).
        type: str
        default: ""
      dr_drill_window:
        description: Maintenance window, with C(begin) and C(end) such as V(2026-11-27T20:00Z). Required for a drill that needs a confirmation.
        type: dict
        default: {}
      dr_drill_records:
        description: Directory on the controller for the records. No other user may have write access.
        type: path
      dr_drill_stop_on_failure:
        description:
          - Whether the drill aborts if one of its parts fails.
        type: bool
        default: false
      dr_drill_rollback_after:
        description:
          - Seconds until the rollback timer on the host rolls a fault back, if the drill has not done so.
          - Also accepts a duration, such as V(15m).
        type: raw
        default: 600
      dr_drill_fault_wait:
        description: Seconds to wait for a fault to take effect, or for the service to recover. Also accepts a duration, such as V(90s).
        type: raw
        default: 60
      dr_drill_finding_owner:
        description:
          - Owner of new findings. Defaults to the operator.
        type: str
        default: ""
      dr_drill_finding_days:
        description:
          - Number of days until a new finding is due.
          - Also accepts a duration, such as V(30d).
        type: raw
        default: 30
      dr_drill_closed_findings:
        description:
          - Findings of previous drills to close, each with C(id), C(by) and C(text).
        type: list
        elements: dict
        default: []
      dr_drill_metrics_file:
        description: File on the controller for node_exporter's textfile collector.
        type: path
        default: ""
      dr_drill_hooks:
        description:
          - Webhook requests for the C(start) and the C(end) of a drill. Each has C(url), and optionally C(method), C(headers), C(body) and C(ca_cert).
        type: dict
        default: {}
      dr_drill_heartbeats:
        description:
          - Heartbeats to ping at the end of a C(rehearsal) and of a C(drill). Each has C(url). See C(docs/guides/monitoring.md).
        type: dict
        default: {}
      dr_drill_signature:
        description: Options of M(custodes.security_dr.drill_signature), such as C(method) and C(key). If empty, only a recovery kit signs, with its own key.
        type: dict
        default: {}
      dr_drill_reports:
        description:
          - Whether to write C(report.html) and C(report.md) to the records directory.
        type: bool
        default: true
      dr_drill_alertmanagers:
        description:
          - URLs of the Alertmanager instances. If a real alert is firing at one of them, the drill rolls its fault back and aborts.
        type: list
        elements: str
        default: []
      dr_drill_alertmanager_options:
        description:
          - C(ca_cert), C(url_username) and C(url_password) for all Alertmanager instances.
          - Without a password, the drill reads the generated login from the servers that C(deploy_monitoring) has installed.
        type: dict
        default: {}
      dr_drill_abort_labels:
        description: Labels of the alerts that abort the drill, unless the fault expects them.
        type: dict
        default: {"severity": "critical"}
      dr_drill_abort_ignore:
        description:
          - Names of alerts that do not abort the drill.
        type: list
        elements: str
        default: ["Watchdog", "DR_DRILL_TEST"]
      dr_drill_abort_unreachable_after:
        description: >-
          Seconds without a response from any Alertmanager, after which a fault is rolled back and the drill aborts. Also accepts a
          duration, such as V(90s).
        type: raw
        default: 30
      dr_drill_alert_resolve_wait:
        description: >-
          Seconds to wait before the next part until the drill's own alerts resolve. If one still fires, the drill aborts. Also accepts a
          duration, such as V(15m).
        type: raw
        default: 180
      dr_drill_receiver:
        description: Options of M(custodes.security_dr.alert_receiver_info), such as C(type) and C(token).
        type: dict
        default: {}
      dr_drill_vault_hosts:
        description: Hosts of the isolated DR cluster. Each needs C(vault_api_addr), and an empty Vault with the seal of the snapshots.
        type: list
        elements: str
      dr_drill_vault_unreachable:
        description:
          - Production endpoints that the DR cluster must not reach, each with C(host) and C(port).
          - Required with a DR cluster. If Vault manages no database or other system, list a production node of Vault.
        type: list
        elements: dict
        default: []
      dr_drill_vault_objective:
        description: Seconds until the canaries must be readable on every node. Also accepts a duration, such as V(15m).
        type: raw
        default: 300
      dr_drill_vault_data_path:
        description:
          - Vault data directory on the DR cluster. The drill deletes C(vault.db) and C(raft) in this directory.
          - The default is C(/opt/vault/data), or C(/opt/openbao/data) if C(vault_product) is V(openbao).
        type: path
      dr_drill_logs_fault:
        description:
          - Fault that takes the primary log backend away. It has a C(host), and one of C(unreachable), C(systemd_unit), C(kubernetes) and C(commands).
            Without C(host), C(unreachable) applies to each host of the part.
          - C(unreachable) lists TCP addresses as C(HOST:PORT). The host blocks their IP addresses with C(nft), which also ends open connections.
            Containers are not affected.
          - C(systemd_unit) is a unit to stop. The rollback also starts the units that systemd has stopped with it.
          - C(kubernetes) has the C(workload) to scale to 0 replicas, such as V(statefulset/loki), its C(namespace), and optionally C(kubeconfig) and
            C(context). The drill refuses a StatefulSet that deletes its volumes when it is scaled down.
          - C(commands) has C(inject), C(rollback) and C(check), each as a list of arguments without secrets. C(rollback) must be safe to run twice.
            C(check) must succeed while the service is healthy, and fail during the fault.
          - C(expected_alerts) lists further alerts that the fault causes. Each entry maps C(alertname) and any other labels to regular expressions,
            which must match the whole value. A missing label has an empty value.
          - C(instances) replaces the addresses of the stopped service, as C(HOST) or C(HOST:PORT). The collection's alerts about that service are
            expected only for these instances. With C(cluster), an alert of another cluster is unexpected, unless its entry has C(cluster).
          - C(alertmanagers) replaces O(dr_drill_alertmanagers) on the host of the fault. An empty list disables the stop condition.
            Silenced alerts do not end the fault. An inhibited alert does, unless it has been firing since before the fault.
          - C(directory) has the state of the fault, and defaults to C(/run/custodes-drill). No other user may have write access.
            Set C(become) to V(false) for a fault that needs no root.
        type: dict
        default: {}
      dr_drill_logs_hosts:
        description:
          - Hosts on which the drill writes a test log line.
        type: list
        elements: str
        default: []
      dr_drill_logs_marker_file:
        description: File on each host for the test line, which must be shipped to the backends. If empty, the journal is used.
        type: path
        default: ""
      dr_drill_logs_primary:
        description:
          - Primary log backend, with the options of a search in C(docs/reference/log-formats.md).
          - If empty, the drill searches as the playbook C(prove_log_pipeline) does, provided that all O(dr_drill_logs_hosts) share that backend.
        type: dict
        default: {}
      dr_drill_logs_secondary:
        description: Secondary log backend, in the same format.
        type: dict
        default: {}
      dr_drill_logs_objective:
        description: Seconds until the secondary backend must have the test line. Also accepts a duration, such as V(90s).
        type: raw
        default: 30
      dr_drill_logs_outage:
        description:
          - Seconds for which the primary backend stays down after the last test line. The default outlasts three retries of Fluent Bit.
          - Also accepts a duration, such as V(5m).
        type: raw
        default: 75
      dr_drill_logs_backlog_wait:
        description:
          - Seconds until the restarted primary backend must have the lines that it missed.
            The drill adds three times O(dr_drill_logs_outage), because a shipper's retries slow down during an outage.
          - Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      dr_drill_certificates_fault:
        description: Fault that takes the CA away, like O(dr_drill_logs_fault).
        type: dict
        default: {}
      dr_drill_certificates_endpoints:
        description: >-
          TLS endpoints that must stay valid, like C(endpoints) of M(custodes.security_dr.tls_endpoint_info). After the renewal on a
          host, one of its endpoints must serve the new certificate.
        type: list
        elements: dict
        default: []
      dr_drill_certificates_ca_cert:
        description: File on the controller with the root certificates of the endpoints.
        type: path
        default: ""
      dr_drill_certificates_renew:
        description:
          - The C(command) that renews a certificate now and reloads the server, as a list of arguments. It runs on C(host), or else on
            each host that has an endpoint. For different commands, map each host to its command in C(commands).
          - The command must fail if the CA is unavailable, unless it only restarts an agent.
          - Each of these hosts needs a cron job, a systemd timer or an agent that renews the certificate. If a job elsewhere does that,
            set C(schedule) to V(external).
          - Alternatively, the C(certificate) that cert-manager renews, with its C(namespace) and C(name). C(kubernetes) then has the connection options of
            M(custodes.security_dr.cert_manager_certificate), and C(wait) is the number of seconds to try while the CA is down (defaults to 30).
        type: dict
        default: {}
      dr_drill_certificates_objective:
        description: Seconds from the start of the renewal until an endpoint must serve the new certificate. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      dr_drill_certificates_backdate:
        description: >-
          Seconds by which the renewed certificate's validity may begin before the CA's restart. Raise it if your CA backdates further. Also
          accepts a duration, such as V(15m).
        type: raw
        default: 900
      dr_drill_alerting_labels:
        description:
          - Additional labels for the DR_DRILL_TEST alert, used to route it in Alertmanager.
        type: dict
        default: {"severity": "critical"}
      dr_drill_alerting_acknowledged:
        description:
          - Whether a person must acknowledge DR_DRILL_TEST.
        type: bool
        default: false
      dr_drill_alerting_acknowledge_wait:
        description: Seconds to wait for the acknowledgment. Also accepts a duration, such as V(15m).
        type: raw
        default: 900
      dr_drill_alerting_objective:
        description: Seconds until the receiver must have DR_DRILL_TEST. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      dr_drill_host_detection_host:
        description: Host with host detection, on which the drill simulates an intrusion.
        type: str
        default: ""
      dr_drill_host_detection_fault:
        description: Fault that disconnects that host from its log store, like O(dr_drill_logs_fault).
        type: dict
        default: {}
      dr_drill_host_detection_command:
        description:
          - Command that scans the host immediately.
        type: list
        elements: str
        default: ["systemctl", "start", "custodes-detection.service"]
      dr_drill_host_detection_directory:
        description:
          - Directory for the executable of the simulated crypto miner.
        type: path
        default: "/var/tmp"
      dr_drill_host_detection_receiver:
        description: Emergency receiver, like O(dr_drill_receiver).
        type: dict
      dr_drill_host_detection_objective:
        description: Seconds until the emergency receiver must have the alert. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      dr_drill_monitoring_fault:
        description: Fault that takes the primary Prometheus server away, like O(dr_drill_logs_fault). It needs a C(host).
        type: dict
        default: {}
      dr_drill_monitoring_labels:
        description:
          - Labels of the alert that the secondary Prometheus server sends when the primary server is down.
        type: dict
        default: {"alertname": "PrometheusDown"}
      dr_drill_monitoring_objective:
        description: Seconds until the receiver must have the secondary server's alert. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      dr_drill_failover_objective:
        description: Seconds until the canaries must be readable on the new site, in each direction. Also accepts a duration, such as V(15m).
        type: raw
        default: 300
        version_added: 1.1.0
      dr_drill_schedule_on_calendar:
        description:
          - Schedule of the dry run, in systemd.time(7) format.
        type: str
        default: "Mon *-*-* 06:00"
      dr_drill_schedule_user:
        description:
          - User that starts the dry run.
        type: str
        default: root
      dr_drill_schedule_command:
        description:
          - The C(ansible-playbook) command that starts the dry run, as a list of arguments. The role adds the mode and
            the operator.
        type: list
        elements: str
        default: []
  survey:
    short_description: Search a host for the parts of the drill
    description: A step of C(playbooks/dr_drill.yml).
    options: {}
  part:
    short_description: Run one part of the drill
    description: A step of C(playbooks/dr_drill.yml).
    options: *options
  finish:
    short_description: Write the drill record and report
    description: A step of C(playbooks/dr_drill.yml).
    options: *options
  schedule:
    short_description: Schedule the dry run of the drill
    description: A step of C(playbooks/schedule_dr_drill.yml).
    options: *options

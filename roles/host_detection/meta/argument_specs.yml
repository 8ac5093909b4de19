---
argument_specs:
  main:
    short_description: Scan a host for signs of an intruder every five minutes
    description:
      - Installs the agent and a systemd timer that runs C(custodes detect). The role needs only one task per host.
      - C(docs/guides/host-detection.md) has examples. Unknown keys are rejected.
    options:
      host_detection_delivery:
        description:
          - Webhooks that receive the findings. C(destinations) lists them in order of preference.
          - With C(when=auto), the default, the agent always sends critical events, and each high finding once, except for C(infrastructure.*).
            It sends the others only while the log store is not ready, or if there is no C(log_store).
            V(degraded) holds all events, and V(always) ignores the log store.
            A held event counts as delivered if the log store stays ready for C(hold_seconds) (default 600).
          - C(to=first) tries the destinations until one accepts the event, and C(to=all) sends it to every destination.
          - C(min_severity) is the lowest severity to send (default V(medium)). C(spool_max) limits the queued events (default 1000).
          - To keep a destination option secret, add C(_credential) to its name, and set it to a key of O(host_detection_credentials).
        type: dict
        default: {}
      host_detection_credentials:
        description: Secrets, keyed by name. Only root can read them (mode 0600); systemd passes them to the service.
        type: dict
        no_log: true
        default: {}
      host_detection_digest_key:
        description: >-
          Secret of at least 32 characters for the digests in findings. It must be equal on all hosts that share an ID.
          If empty, a host keeps its key, and a new host gets the key of the other hosts of the rollout.
        type: str
        no_log: true
        default: ""
      host_detection_infrastructure:
        description: >-
          Servers and certificates that this host checks. The keys are C(log_store), C(vault), C(prometheus),
          C(alertmanager), C(certificates) and C(timeout) (in seconds).
          The role checks the nodes of the group C(vault) and the primary log backend by default.
        type: dict
        default: {}
      host_detection_endpoints:
        description: >-
          More entries for C(certificates) in C(host_detection_infrastructure). The playbook C(rotate_root_ca) with C(--check) writes an inventory
          that sets this variable to the listeners of each host.
        type: list
        elements: dict
        default: []
      host_detection_listeners:
        description: >-
          Ports that are allowed to be open. The keys are C(allowed), C(defaults) (whether to accept well-known packaged servers)
          and C(udp_ephemeral) (whether to also check the UDP ports that the kernel assigns to clients).
          C(allowed) is a list of entries with C(port), C(protocol) (V(tcp), V(udp), V(raw) or V(packet)), C(address), C(user),
          C(program), C(script), C(unit), C(reason) and C(expires). C(program) still matches after a package update has replaced the running program.
        type: dict
        default: {}
      host_detection_allow:
        description: Findings to ignore, matched by the glob patterns in C(rule), C(subject), C(script) and C(unit).
        type: list
        elements: dict
        default: []
        options:
          rule:
            description: Name of the detection rule, such as V(process.*).
            type: str
            required: true
          subject:
            description: Subject of the finding, such as V(/opt/x*).
            type: str
            default: "*"
          script:
            description: Script that the process or one of its ancestors runs, such as V(/usr/bin/check_mk_agent).
            type: str
            version_added: 1.1.0
          unit:
            description: System service of the process. A template such as V(check-mk-agent@.service) matches all its instances.
            type: str
            version_added: 1.1.0
          reason:
            description: Why the finding is harmless.
            type: str
            required: true
          expires:
            description: Last day on which the entry applies, such as V(2027-01-01). The scan reports an expired entry.
            type: str
      host_detection_state:
        description: >-
          V(absent) removes host detection. It also removes the agent, unless another agent command is configured.
          Findings are kept.
        type: str
        choices: [present, absent]
        default: present
      host_detection_purge:
        description: Whether O(host_detection_state=absent) also removes the baseline, the recorded findings and the logs.
        type: bool
        default: false
      host_detection_processes:
        description: >-
          Additional indicators of a suspicious process. The keys are C(miner_names), C(pool_ports), C(pool_names),
          C(temporary_directories), C(defaults), C(network_namespaces). Your lists extend the built-in ones.
        type: dict
        default: {}
      host_detection_persistence:
        description: Locations to scan for persistence mechanisms. The keys are C(setuid_directories) and C(skip_directories).
        type: dict
        default: {}
      host_detection_accept_package_changes:
        description: Whether to lower the severity of a finding to C(info) if the changed file matches an installed package.
        type: bool
        default: true
      host_detection_reminder_hours:
        description: Hours after which an open finding is reported again. Also accepts a duration, such as V(26h).
        type: raw
        default: 24
      host_detection_on_calendar:
        description: Schedule, in systemd C(OnCalendar) format. The alert rules expect a run every five minutes.
        type: str
        default: "*:0/5"
      host_detection_sweep_on_calendar:
        description: Schedule of the sweep, in systemd C(OnCalendar) format. The sweep must run at least every three days.
        type: str
        default: "03:00"
      host_detection_randomized_delay:
        description: The timer's C(RandomizedDelaySec).
        type: str
        default: 30s
      host_detection_timeout:
        description: The service's C(TimeoutStartSec).
        type: str
        default: 2min
      host_detection_changes_timeout:
        description: Time after the role's tasks C(begin_changes) at which the scanner reports a play's changes, unless C(end_changes) has accepted them.
        type: str
        default: 15min
      host_detection_memory_max:
        description: The service's C(MemoryMax).
        type: str
        default: 128M
      host_detection_resident:
        description: Whether to keep the scanner in memory between scans. This takes up to 30 MiB, and halves the CPU time of a scan.
        type: bool
        default: true
      host_detection_verify:
        description: Whether to run the agent to verify each change. If the run fails, the play fails.
        type: bool
        default: true
      host_detection_state_directory:
        description: Directory for the baseline, the recorded findings and the queued webhook events.
        type: path
        default: /var/lib/custodes/detection
      host_detection_log_directory:
        description: Directory for C(alerts.log) and C(degraded-mode.log).
        type: path
        default: /var/log/security
      host_detection_log_max_bytes:
        description: Size in bytes at which C(alerts.log) is rotated.
        type: int
        default: 10485760
      host_detection_log_keep:
        description: Number of rotated files to keep.
        type: int
        default: 5
      host_detection_metrics_directory:
        description: >-
          Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
          With the default, the role uses the directory of the running exporter. Outside of C(/var/lib/prometheus),
          only root may write to its parent directories, because a link in place of the directory prevents the service from starting.
        type: str
        default: /var/lib/prometheus/node-exporter
      host_detection_python:
        description: >-
          Python interpreter (3.9 or newer) for the agent. If empty, the role keeps the installed agent's interpreter,
          or falls back to C(/usr/bin/python3).
        type: str
        default: ""

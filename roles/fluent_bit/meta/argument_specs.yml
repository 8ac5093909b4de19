---
argument_specs:
  main:
    short_description: Ship every log line to two backends
    description:
      - Configures Fluent Bit on hosts with systemd, or writes its configuration as a ConfigMap for Kubernetes.
      - Copies the C(ca_file) of an output from the controller, unless it is an absolute path that exists on the host.
      - Rejects settings that would silently drop log lines. In that case, the running configuration stays unchanged.
      - M(custodes.security_dr.fluent_bit_config) lists the keys of the dictionary options, and C(docs/guides/logs.md) has examples. Unknown keys are rejected.
    options:
      fluent_bit_state:
        description: If V(absent), the role stops Fluent Bit and removes its configuration. The queues and the local log file are kept.
        type: str
        choices: [present, absent]
        default: present
      fluent_bit_inputs:
        description:
          - Log sources, in the same format as O(custodes.security_dr.fluent_bit_config#module:inputs).
          - If this is not set, a new installation on a host also reads the alerts of host detection, and on a Vault node the audit log.
            An installation that has only the journal stays as it is.
        type: list
        elements: dict
        default:
          - type: journal
      fluent_bit_primary:
        description: Primary backend, in the same format as O(custodes.security_dr.fluent_bit_config#module:primary).
        type: dict
        default: {}
      fluent_bit_secondary:
        description: Secondary backend. It should run on separate infrastructure.
        type: dict
        default: {}
      fluent_bit_secrets:
        description: Tokens and passwords, keyed by the name in each backend's C(token_env). Only root can read them.
        type: dict
        no_log: true
        default: {}
      fluent_bit_redact:
        description: Rules that remove secrets from every line, in the same format as O(custodes.security_dr.fluent_bit_config#module:redact).
        type: list
        elements: raw
        default: []
      fluent_bit_snippet:
        description: Your own parsers, filters and outputs, in the same format as O(custodes.security_dr.fluent_bit_config#module:snippet).
        type: dict
        default: {}
      fluent_bit_s3:
        description: Bucket for a third copy, in the same format as O(custodes.security_dr.fluent_bit_config#module:s3).
        type: dict
        default: {}
      fluent_bit_dead_letter_max_bytes:
        description:
          - Maximum size of the dead-letter queue, in bytes. That queue keeps the lines that a backend does not accept. V(0) turns it off.
          - Pods have no dead-letter queue, because nothing would enforce this limit there.
        type: int
        default: 1000000000
      fluent_bit_metrics_directory:
        description: >-
          Directory of node_exporter's textfile collector, for the size of the dead-letter queue. If empty, no metrics are written.
          With the default, the role uses the directory of the running exporter.
        type: str
        default: /var/lib/prometheus/node-exporter
      fluent_bit_indices:
        description: >-
          Indices to set up in Elasticsearch or OpenSearch, from the controller and before Fluent Bit is configured. Each item has the options of
          M(custodes.security_dr.log_index). With C(output) set to V(primary) or V(secondary),
          the URL, index, CA file and login default to those of that output.
        type: list
        elements: dict
        default: []
        # The tasks check the options. Ansible would quote an invalid item with its password.
      fluent_bit_outage_hours:
        description: Longest backend outage to tolerate without losing log lines, in hours. Also accepts a duration, such as V(26h).
        type: raw
        default: 4
      fluent_bit_bytes_per_second:
        description: Average log volume, in bytes per second. Use the highest average that you expect.
        type: int
        default: 100000
      fluent_bit_queue_max_bytes:
        description:
          Maximum size of each backend's queue on disk, in bytes. When a queue is full, the oldest lines are dropped. An upgraded host keeps its size.
        type: int
        default: 3000000000
      fluent_bit_storage_directory:
        description: Directory for the on-disk queues.
        type: path
        default: /var/lib/fluent-bit/storage
      fluent_bit_local_directory:
        description: Directory for C(all.log), the local copy of all log lines. An upgraded host keeps its directory.
        type: path
        default: /var/lib/fluent-bit/local
      fluent_bit_local_max_bytes:
        description: Size at which the local file is rotated, in bytes.
        type: int
        default: 100000000
      fluent_bit_local_keep:
        description:
          - Number of rotated local files to keep, without compression.
          - With the default, a host that has a dead-letter queue compresses the files instead, and keeps enough of them to outlast a full queue.
        type: int
        default: 10
      fluent_bit_metrics_listen:
        description: >-
          Metrics listen address. If empty, Fluent Bit listens on C(127.0.0.1) on hosts and C(0.0.0.0) in pods.
          If C(monitoring_rules_install) derives its targets, a host listens on all addresses by default.
        type: str
        default: ""
      fluent_bit_metrics_port:
        description: Metrics port.
        type: int
        default: 2020
      fluent_bit_format:
        description: Configuration format.
        type: str
        choices: [yaml, classic]
        default: yaml
      fluent_bit_install:
        description: Whether to install the C(fluent-bit) package.
        type: bool
        default: false
      fluent_bit_repository:
        description: >-
          Base URL of the package repository, as given in Fluent Bit's installation instructions. If empty, the package comes
          from the repositories configured on the host. Debian, Ubuntu, AlmaLinux, Rocky Linux, CentOS and Amazon Linux get their own
          repository. RHEL and its other rebuilds get Rocky Linux's. The role refuses other distributions.
        type: str
        default: ""
      fluent_bit_binary:
        description: >-
          Path to the Fluent Bit binary, which is also used to validate the configuration. For Kubernetes,
          this is a path on the controller.
        type: path
        default: /opt/fluent-bit/bin/fluent-bit
      fluent_bit_config_directory:
        description: Configuration directory.
        type: path
        default: /etc/fluent-bit
      fluent_bit_memory_max:
        description: Memory limit. Sets the systemd option C(MemoryMax). If Fluent Bit exceeds the limit, systemd kills and restarts it.
        type: str
        default: 512M
      fluent_bit_open_files:
        description: Maximum number of open files. Sets the systemd option C(LimitNOFILE).
        type: int
        default: 65536
      fluent_bit_kubernetes:
        description: >-
          Namespace of Fluent Bit's Helm chart. If it is set, no host is changed. The role writes the ConfigMap, by default to C(fluent-bit.yaml),
          and the chart's values. It asks before it applies the ConfigMap and the Secret in kubectl's current context, and restarts outdated pods.
        type: str
        default: ""
        version_added: 1.3.0
      fluent_bit_manifest:
        description:
          - Path on the controller where the role writes the configuration as a ConfigMap. If this option is set, no host is changed.
          - >-
            Without O(fluent_bit_kubernetes), you provide the DaemonSet. It must mount the ConfigMap, each C(ca_file) and C(/var/log), and start
            Fluent Bit with C(fluent-bit.yaml), or C(fluent-bit.conf) for the classic format. It must set the variables of the tokens, and C(NODE_NAME).
          - >-
            That DaemonSet also needs directories of the node at O(fluent_bit_storage_directory) and O(fluent_bit_local_directory).
            Create both with mode 0700, because they hold every log line. Restart it after each change.
        type: str
        default: ""
      fluent_bit_manifest_apply:
        description: >-
          Whether to also apply the objects. Check mode then compares them with the cluster. With O(fluent_bit_kubernetes), the role asks
          unless this is set. Otherwise, it needs C(kubernetes.core).
        type: bool
        default: false

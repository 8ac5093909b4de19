---
argument_specs:
  main:
    short_description: Ship every log line to two backends
    description:
      - Configures Fluent Bit on hosts with systemd, or writes its configuration as a ConfigMap for Kubernetes.
      - Copies the C(ca_file) of an output from the controller, unless it is an absolute path that exists on the host.
      - Rejects settings that would silently drop log lines. In that case, the running configuration stays unchanged.
      - Unknown keys in a dictionary are rejected. C(docs/guides/logs.md) has examples.
    options:
      fluent_bit_state:
        description: If V(absent), the role stops Fluent Bit and removes its configuration. The queues and the local log file are kept.
        type: str
        choices: [present, absent]
        default: present
      fluent_bit_inputs:
        description:
          - Log sources, as a list of dictionaries. C(type) is V(containers), V(journal), V(files), V(syslog) or
            V(opentelemetry).
          - For V(files) and V(containers), C(path) names the files to read, and C(exclude) the paths, directories or file
            names to ignore. Each is a list of patterns, or a string with commas between the patterns.
            The role also excludes the names that the host's logrotate configuration gives to rotated files.
          - For V(files), C(content) is V(vault_audit) or V(detection_alerts). Such a file may appear later, and Fluent Bit
            catches up after its rotation.
          - For V(journal), C(read_from_tail) skips existing journal entries on the first start.
          - V(syslog) and V(opentelemetry) take C(listen) (default V(127.0.0.1)), C(port), C(tls), C(cert_file), C(key_file)
            and C(client_ca_file). V(syslog) requires C(framing), which is V(newline) or V(octet_counting).
            Beyond loopback, an input without C(client_ca_file) is a risk.
          - If this is not set, a host also reads the alerts of host detection, and a Vault node its audit log.
        type: list
        elements: dict
        default:
          - type: journal
      fluent_bit_primary:
        description:
          - The first backend. Set either C(preset) or C(type), plus the connection settings.
          - C(preset) is V(grafana_cloud), V(axiom) or V(better_stack). C(type) is V(loki), V(http), V(es), V(opensearch) or
            V(opentelemetry). V(http) sends a JSON array.
          - The connection settings are C(host), C(port), C(tls) (default V(true)), C(ca_file), C(user), C(token_env) (the
            name of an entry in O(fluent_bit_secrets)), C(uri), C(compress) and C(queue_max_bytes).
          - C(uri) is the whole path of a request. For V(es) and V(opensearch), you can omit the final C(/_bulk).
          - V(loki) also takes C(labels), C(hour_label) and C(tenant), which sets the header C(X-Scope-OrgID).
            V(es) and V(opensearch) take C(index), which can contain a date such as C(%Y.%m.%d). V(http) takes C(time_key),
            and V(axiom) takes C(dataset). An option of another type is a risk.
        type: dict
        default: {}
      fluent_bit_secondary:
        description:
          - The second backend, which should run on separate infrastructure. Takes the same options as O(fluent_bit_primary).
        type: dict
        default: {}
      fluent_bit_secrets:
        description: Tokens and passwords, keyed by the name in each backend's C(token_env). Only root can read them.
        type: dict
        no_log: true
        default: {}
      fluent_bit_redact:
        description:
          - Further rules that remove secrets from every line before it is queued. The rules V(vault_token), V(aws_key),
            V(authorization), V(jwt), V(url_password) and V(private_key) apply unless the list has V(no_defaults).
            V(key_value) also replaces some harmless words. V(all) selects all of these.
          - Your own rule is a dictionary with C(name) and C(pattern). C(docs/reference/log-formats.md) describes
            the supported regular expressions.
        type: list
        elements: raw
        default: []
      fluent_bit_snippet:
        description:
          - Your own C(parsers), C(filters) and C(outputs), each a list of dictionaries with Fluent Bit's option names.
          - An output gets the queue and retry options of O(fluent_bit_primary), unless it sets them. Write a secret as C(${NAME}),
            and add it to O(fluent_bit_secrets).
        type: dict
        default: {}
      fluent_bit_s3:
        description:
          - Bucket for a third copy of every line. C(bucket) and C(region) are required. The other options are C(endpoint),
            C(ca_file), C(prefix) (default V(logs)), C(storage_class) and C(upload_seconds) (default 300).
          - Fluent Bit uses C(AWS_ACCESS_KEY_ID) and C(AWS_SECRET_ACCESS_KEY) from O(fluent_bit_secrets), or the host's role.
          - Beyond loopback, this copy is a risk, because Fluent Bit does not verify the store's host name.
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
          Directory of node_exporter's textfile collector, for the dead letters and the unread files. If empty, no metrics are written.
          With the default, the role uses the directory of the running exporter.
        type: str
        default: /var/lib/prometheus/node-exporter
      fluent_bit_indices:
        description:
          - Indices to set up in Elasticsearch or OpenSearch, from the controller and before Fluent Bit is configured. The role installs the template
            C(custodes-INDEX), with which the first value of a field does not set its type. It changes no template, policy or index that it did not create.
          - An item has C(url), C(index) (default V(logs)), C(ca_cert), C(timeout) (default 60 seconds), and C(user) with C(password), or C(token).
            The account must be allowed to manage templates, policies and the index. With C(output) set to V(primary) or V(secondary),
            the URL, index, CA file and login default to those of that output.
          - If C(data_stream) is V(true), the role creates a data stream. It rolls that over when C(fields) or C(retention) changes.
          - C(retention) is V(none) (the default), V(7d) or V(30d), and requires a data stream. The server deletes a line up to one day later, with ISM
            or ILM. A data stream with a retention cannot return to V(none).
          - C(fields) lists further fields to make searchable as text, such as C(resource.service_name). The message and the common fields of each input
            are always searchable. Other fields are only stored.
          - C(priority) (default 500) must be higher than that of every other template that matches the index.
          - Templates and indices were tested with OpenSearch 2.19 and Elasticsearch 7.17, and data streams with OpenSearch.
            ISM, ILM and the data streams of Elasticsearch follow the documentation, and were not tested with a real server.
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
          Maximum size of each backend's queue on disk, in bytes. When a queue is full, the oldest lines are dropped.
        type: int
        default: 3000000000
      fluent_bit_storage_directory:
        description: Directory for the on-disk queues.
        type: path
        default: /var/lib/fluent-bit/storage
      fluent_bit_local_directory:
        description: Directory for C(all.log), the local copy of all log lines.
        type: path
        default: /var/lib/fluent-bit/local
      fluent_bit_local_max_bytes:
        description:
          - Size at which the local file is rotated, in bytes.
          - A host compresses the rotated files, and keeps enough of them to outlast a full queue. Pods, and hosts without a dead-letter queue,
            keep ten files without compression.
        type: int
        default: 100000000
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

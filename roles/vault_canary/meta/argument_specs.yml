---
argument_specs:
  main:
    short_description: Check every minute that Vault serves requests
    description:
      - Installs the agent and a systemd timer that runs C(custodes canary). C(docs/guides/monitoring.md) describes the setup in Vault.
    options:
      vault_canary_state:
        description: V(absent) removes the canary. It also removes the agent, unless another agent command is configured.
        type: str
        choices: [present, absent]
        default: present
      vault_canary_vault:
        description: >-
          Connection and login options, as in the Vault modules. The canary ignores C(timeout) and C(retries).
          The default is the first node of the group C(vault). Without C(auth_method), the role creates a login.
          To pass a secret, append C(_credential) to the option name, and set it to a key of O(vault_canary_credentials).
        type: dict
        default: {}
      vault_canary_admin:
        description: Options with which the controller logs in to create the canary's login. By default, it uses your token, as the command C(vault) does.
        type: dict
        default: {}
      vault_canary_credentials:
        description: Secrets, keyed by name. Each name begins with C(canary-). Only root can read them, and systemd passes them to the service.
        type: dict
        no_log: true
        default: {}
      vault_canary_name:
        description: Name of the Vault cluster in the label C(vault). If empty, the name is the host and port of the URL. A host probes only one cluster.
        type: str
        default: ""
      vault_canary_read_path:
        description: KV secret to read, as for C(vault kv get). One segment of the path must be C(custodes-canary).
        type: str
        default: custodes-canary/read
      vault_canary_write_path:
        description: >-
          KV secret to write, by default C(custodes-canary/write/HOST). One segment of the path must be C(custodes-canary). If empty, the canary does
          not write, and can miss a storage failure.
        type: str
      vault_canary_certificate_path:
        description: Path that issues a certificate, such as C(pki/issue/custodes-canary). The role must have C(no_store=true). If empty, the step is skipped.
        type: str
        default: ""
      vault_canary_common_name:
        description: Common name of the certificate.
        type: str
        default: custodes-canary.invalid
      vault_canary_credential_path:
        description: Path that returns a dynamic credential, such as C(database/creds/custodes-canary). If empty, the step is skipped.
        type: str
        default: ""
      vault_canary_audit_backends:
        description: Log backends that must receive the audit log. See C(docs/guides/lost-window.md).
        type: list
        elements: dict
        default: []
      vault_canary_heartbeat:
        description: "Heartbeat to ping after each run, such as C({url_credential: canary-heartbeat}). See C(docs/guides/monitoring.md)."
        type: dict
        default: {}
      vault_canary_metrics_directory:
        description: >-
          Directory that the node_exporter textfile collector reads. If empty, the canary writes no metrics.
          With the default, the role uses the directory of the running exporter.
        type: str
        default: /var/lib/prometheus/node-exporter
      vault_canary_verify:
        description: Whether to run the canary to verify each change. If the run fails, the play fails.
        type: bool
        default: true

---
argument_specs:
  main:
    short_description: (Internal) Rotate the root of a certificate authority, or recover from its loss
    description:
      - This entry point always fails. Use the playbooks, which run the role's steps in order. The entry point
        C(preflight) has their options.
    options: {}
  preflight:
    short_description: Check the options of a rotation
    description:
      - The first step of C(playbooks/rotate_root_ca.yml) and C(playbooks/recover_ca.yml).
    options:
      ca_rotation_provider:
        description: >-
          With V(vault_pki), Vault creates, activates and retires the root. With V(files), you create and activate the root of another CA
          yourself.
        type: str
        choices: [vault_pki, files]
        default: vault_pki
      ca_rotation_vault:
        description: Vault connection and login options, as accepted by M(custodes.security_dr.ca_issuer). By default,
          those of the recovery kit that the run is inside of, or else E(VAULT_ADDR), E(VAULT_CACERT) and E(VAULT_TOKEN).
        type: dict
        default: {}
      ca_rotation_mount:
        description: Mount path of the roots in Vault. If C(pki) has no root, the default is the only mount that has one.
        type: str
        default: pki
      ca_rotation_old:
        description: Name of the old root. In Vault, this is the name or ID of the issuer. The trust stores use
          the same name for the root. With Vault, the default is the root that signs.
        type: str
        default: ""
      ca_rotation_new:
        description: Name of the new root. Vault creates an issuer with this name if none exists.
        type: str
        default: ""
      ca_rotation_common_name:
        description: >-
          Common name of the root that Vault creates. Defaults to that of the old root, with C(ca_rotation_new) in parentheses. The other parts
          of the subject are those of the old root.
        type: str
        default: ""
      ca_rotation_ttl:
        description: Lifetime of the root that Vault creates.
        type: str
        default: 87600h
      ca_rotation_key_type:
        description: Key type of the root that Vault creates, either 4096-bit RSA or EC P-384.
        type: str
        choices: [rsa, ec]
        default: rsa
      ca_rotation_old_file:
        description: PEM file of the old root on the controller, for the provider V(files). In any recovery, the lost root.
        type: str
        default: ""
      ca_rotation_new_file:
        description: PEM file of the new root on the controller, for the provider V(files).
        type: str
        default: ""
      ca_rotation_hosts:
        description: Inventory pattern of the hosts that must trust the root. Set it to V(none) if only pods trust the root.
        type: str
        default: all
      ca_rotation_bundle:
        description: File on each host that contains all trusted roots. The role reads it to verify the trust store.
          Defaults to the bundle of the host's distribution.
        type: str
        default: ""
      ca_rotation_trust_role:
        description:
          - Role that updates the trust store of a host. It takes C(trust_store_roots) and C(trust_store_endpoint_scan).
          - If another tool distributes the roots, set this option to a role of your own.
        type: str
        default: custodes.security_dr.trust_store
      ca_rotation_endpoints:
        description: >-
          Servers with a certificate from this CA that the search of the hosts does not find, like C(endpoints) of
          M(custodes.security_dr.tls_endpoint_info). The controller connects to them.
        type: list
        elements: dict
        default: []
      ca_rotation_directories:
        description:
          - Directories that the search reads on each host.
          - It also reads the files that running services name, and a few directories in each home, such as C(.postgresql).
        type: list
        elements: str
        default:
          - /etc
          - /usr/local/etc
          - /usr/local/bin
          - /usr/local/sbin
          - /usr/local/share/ca-certificates
          - /usr/share/ca-certificates
          - /var/spool/cron
          - /opt
          - /srv
      ca_rotation_files:
        description:
          - Files that follow the rotation, as C(PATH) or C(HOST:PATH), with wildcards. The plan prints this setting.
          - The run adds the successor of each old CA or CRL in a file, keeps its other content, and reloads the services that name it.
            The retirement removes the old ones.
        type: list
        elements: str
        default: []
      ca_rotation_restart:
        description: >-
          systemd units that the run restarts when the roots of their host have changed, as C(UNIT) or C(HOST:UNIT), with wildcards. After the first
          host, it restarts them on all others simultaneously, so never list Vault.
        type: list
        elements: str
        default: []
      ca_rotation_replace_intermediates:
        description: Whether the run replaces the intermediates in Vault with new ones, which have new keys, and lets their roles follow.
        type: bool
        default: false
      ca_rotation_leave_out:
        description: >-
          Users of the old root that you handle yourself, with wildcards: C(HOST:PATH), C(HOST:PORT), C(HOST:UNIT), C(issuer:MOUNT/NAME), C(role:MOUNT/NAME),
          C(login:auth/MOUNT/certs/NAME) or C(certificate:NAME). Without C(HOST:), an entry applies to all hosts. Such a port is not contacted.
        type: list
        elements: str
        default: []
      ca_rotation_wait:
        description:
          - Time to wait for servers to load their new certificates and client CAs, for each cert-manager issuance and for trust-manager, in seconds.
          - Also accepts a duration, such as V(90s).
        type: raw
        default: 60
      ca_rotation_probes:
        description: >-
          Test certificates that must verify with the new root alone, before any certificate is reissued. With Vault, the run also tests
          one role of each issuer.
        type: list
        elements: dict
        default: []
        options:
          role:
            description: Name of the Vault PKI role. If omitted, the CA in C(ca_rotation_step_ca) issues the certificate.
            type: str
          mount:
            description: Mount path of the PKI secrets engine that contains the role. Defaults to C(ca_rotation_mount).
            type: str
          name:
            description: DNS name of the test certificate. The role or the provisioner must allow this name.
            type: str
            required: true
      ca_rotation_step_ca:
        description:
          - The C(url) of step-ca, and the C(provisioner) and C(provisioner_password) of a JWK provisioner, for the probes
            without a role. Encrypt the password with Ansible Vault.
          - The roots of the rotation verify the connection. If a proxy with another certificate is in front of step-ca, add C(ca_cert).
        type: dict
        default: {}
      ca_rotation_activate_tasks:
        description: >-
          Idempotent task file that makes the CA sign with the new root. It runs on the controller, with V(vault_pki) after Vault has
          activated the root. A recovery does not run it.
        type: str
        default: ""
      ca_rotation_reissue_tasks:
        description: Task file that renews the certificates of a host. It runs on each host and must be idempotent.
        type: str
        default: ""
      ca_rotation_reissue_services:
        description: Services that the role restarts after the renewal.
        type: list
        elements: str
        default: []
      ca_rotation_cert_manager:
        description: cert-manager Certificates that must verify with the new root. The playbooks renew them if necessary.
        type: list
        elements: dict
        default: []
        options:
          namespace:
            description: Namespace of the Certificate.
            type: str
            required: true
          name:
            description: Name of the Certificate.
            type: str
            required: true
      ca_rotation_configmaps:
        description: >-
          ConfigMaps that give the roots to pods. Each entry takes C(name), C(key), C(trust_manager), and C(namespace) or C(namespace_selector), as
          C(trust_store_configmap) of the role C(trust_store) does. The CA signs with the new root only after every ConfigMap has that root.
        type: list
        elements: dict
        default: []
      ca_rotation_configmap_delay:
        description: Time to wait for the kubelets to update the mounted ConfigMaps, in seconds. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      ca_rotation_reload_pods_tasks:
        description: >-
          Task file that makes pods read their roots and certificates again, for example by restarting them. It runs on the controller after the
          ConfigMaps have the new root, and again after the Certificates are renewed.
        type: str
        default: ""
      ca_rotation_kubernetes:
        description: >-
          Kubernetes connection options, as accepted by M(custodes.security_dr.cert_manager_certificate). If empty, the
          role uses the environment and the default kubeconfig.
        type: dict
        default: {}
      ca_rotation_retire:
        description: Name of the old root, which confirms its retirement when no certificate from it is in use. If empty, it stays trusted.
        type: str
        default: ""
      ca_rotation_retire_without:
        description: Certificates of the old root that may become invalid with its retirement, in the form of C(ca_rotation_leave_out).
        type: list
        elements: str
        default: []
      ca_rotation_directory:
        description: >-
          Directory on the controller for the roots, copies of the hosts' trust stores, and the reissuance state. It has no
          secrets. Keep it until the rotation is complete.
        type: path

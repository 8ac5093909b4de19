---
# vault_pki: Vault creates the new root. files: the operator creates it and provides it as a file.
ca_rotation_provider: vault_pki

# Connection and login options of the Vault modules.
ca_rotation_vault: {}
ca_rotation_mount: pki

# Names of the two roots: the issuers in Vault, and the files in the trust stores.
ca_rotation_old: ""
ca_rotation_new: ""
ca_rotation_common_name: ""
ca_rotation_ttl: 87600h
ca_rotation_key_type: rsa

# For the files provider: the roots as PEM files on the controller.
ca_rotation_old_file: ""
ca_rotation_new_file: ""

# Hosts that must trust the root, and the file to verify their trust stores with.
ca_rotation_hosts: all
ca_rotation_bundle: /etc/ssl/certs/ca-certificates.crt
ca_rotation_trust_role: custodes.security_dr.trust_store

# All servers that use a certificate from this CA.
ca_rotation_endpoints: []
ca_rotation_wait: 60

# Test certificates to request from Vault: role, name, and mount if it is not ca_rotation_mount.
ca_rotation_probes: []

# Custom task files on the controller.
ca_rotation_activate_tasks: ""
ca_rotation_reissue_tasks: ""
ca_rotation_reissue_services: []
ca_rotation_cert_manager: []

# To retire the old root, set this to its name once none of its certificates are in use.
ca_rotation_retire: ""

# Directory on the controller for the roots, copies of the hosts' trust stores, and the reissuance state. It contains no
# secrets. Keep it until the rotation is complete.
ca_rotation_directory: "{{ lookup('ansible.builtin.env', 'PWD') }}/ca-rotation"

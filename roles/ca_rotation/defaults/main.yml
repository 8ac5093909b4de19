---
# meta/argument_specs.yml describes these variables. `make format` copies the values that module_utils/pki/rotation/settings.py declares.
ca_rotation_provider: vault_pki

ca_rotation_vault: {}
ca_rotation_mount: pki

ca_rotation_old: ""
ca_rotation_new: ""
ca_rotation_common_name: ""
ca_rotation_ttl: 87600h
ca_rotation_key_type: rsa

ca_rotation_old_file: ""
ca_rotation_new_file: ""

ca_rotation_hosts: all
ca_rotation_bundle: ""
ca_rotation_trust_role: custodes.security_dr.trust_store

ca_rotation_directories:
  - /etc
  - /usr/local/etc
  - /usr/local/bin
  - /usr/local/sbin
  - /usr/local/share/ca-certificates
  - /usr/share/ca-certificates
  - /var/spool/cron
  - /opt
  - /srv
ca_rotation_files: []
ca_rotation_restart: []
ca_rotation_replace_intermediates: false
ca_rotation_leave_out: []

ca_rotation_endpoints: []
ca_rotation_wait: 60

ca_rotation_probes: []
ca_rotation_step_ca: {}

ca_rotation_activate_tasks: ""
ca_rotation_reissue_tasks: ""
ca_rotation_reissue_services: []

ca_rotation_cert_manager: []
ca_rotation_kubernetes: {}
ca_rotation_configmaps: []
ca_rotation_configmap_delay: 120
ca_rotation_reload_pods_tasks: ""

ca_rotation_retire: ""
ca_rotation_retire_without: []

ca_rotation_directory: "{{ 'ca-rotation' | custodes.security_dr.controller_path }}"

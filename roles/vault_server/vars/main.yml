---
# The differences between the products. Names and paths match each product's official package.
__vault_server_products:
  vault:
    title: Vault
    command: vault
    config_directory: /etc/vault.d
    documentation: https://developer.hashicorp.com/vault/docs
    mlock: true
    audit_stanzas: false
    seals: [shamir, transit, awskms, gcpckms, azurekeyvault]
    plugin_seals: []
  openbao:
    title: OpenBao
    command: bao
    config_directory: /etc/openbao
    documentation: https://openbao.org/docs/
    mlock: false
    audit_stanzas: true
    seals: [shamir, transit, static, awskms, gcpckms, azurekeyvault]
    # Since 2.7, these seals are not built in.
    plugin_seals: [awskms, gcpckms, azurekeyvault]
# The fallback lets the argument spec report an invalid product.
__vault_server_traits: "{{ __vault_server_products[vault_server_product] | default(__vault_server_products.vault) }}"
__vault_server_lacks_plugin: >-
  {{ vault_server_seal_type in __vault_server_traits.plugin_seals and not vault_server_kms_plugin
  and not __vault_server_extra_settings.has_kms_plugin }}
# The template ends the text with a line break, which a heredoc needs.
__vault_server_extra_settings: "{{ (vault_server_extra_config | default('', true) ~ '\n')
  | custodes.security_dr._call('server.settings.read_settings', 'vault_server_extra_config') }}"

__vault_server_account:
  name: "{{ vault_server_user }}"
  groups: ["{{ vault_server_user }}"]
  home: "{{ vault_server_config_directory }}"
  shell: /usr/sbin/nologin
__vault_server_directories:
  # Other programs, such as the snapshot agent, read the CA certificate in this directory.
  - {path: "{{ vault_server_config_directory }}", mode: "0755"}
  - {path: "{{ vault_server_config_directory }}/tls", mode: "0750"}
  - {path: "{{ __vault_server_environment_file | dirname }}", mode: "0700"}
  - {path: "{{ vault_server_data_path }}", mode: "0700", user_owned: true}
  - {path: "{{ vault_server_log_directory }}", mode: "0750", user_owned: true}
__vault_server_config_file: "{{ vault_server_config_directory }}/{{ vault_server_product }}.hcl"
# The vendor's package gives the configuration directory to Vault's user at each upgrade. That user must never choose the
# environment, because the unit runs a command as root with it.
__vault_server_environment_file: /etc/vault-environment/{{ vault_server_service }}.env
__vault_server_former_environment_file: "{{ vault_server_config_directory }}/{{ vault_server_product }}.env"
__vault_server_ca_file: "{{ vault_server_config_directory }}/ca.pem"
__vault_server_ca: >-
  {{ lookup('ansible.builtin.file', vault_server_ca_cert | custodes.security_dr._call('inputs.paths.operator_path', 'files'), rstrip=false)
  | custodes.security_dr.file_text if vault_server_ca_cert else '' }}
__vault_server_unit_file: /etc/systemd/system/{{ vault_server_service }}.service
__vault_server_certificate_files: ["{{ __vault_server_ca_file }}", "{{ vault_server_tls_cert_file }}", "{{ vault_server_tls_key_file }}"]
__vault_server_program: "{{ '/usr/bin' if vault_server_install_method == 'package' else '/usr/local/bin' }}/{{ __vault_server_traits.command }}"
# The unit touches this file as root when Vault starts. If Vault's files are newer, Vault needs a restart. This file is not
# in /run/vault, because the Vault user could write to it there.
__vault_server_started_file: /run/{{ vault_server_service }}.started

# The plan of plan_sites.yml for this host. It is empty if there is only one site.
__vault_server_site: "{{ __vault_server_sites.hosts[inventory_hostname] | default({}) }}"
__vault_server_stays_stopped: "{{ inventory_hostname in __vault_server_sites.stopped | default([]) }}"
__vault_server_is_follower: "{{ __vault_server_site.follower | default(false) }}"
__vault_server_joins_in_turn: "{{ __vault_server_is_follower and __vault_server_sites.serving_url | length > 0 and not ansible_check_mode }}"
# Only the operator can initialize a new cluster. Its nodes respond as not initialized, or this run installs them.
__vault_server_active_nodes: "{{ __vault_server_active.nodes | default([]) }}"
__vault_server_installs_active: >-
  {{ __vault_server_sites.active | length > 0 and not __vault_server_sites.active | intersect(hostvars['localhost'].__vault_sites.deployed) }}
__vault_server_active_is_new: >-
  {{ __vault_server_active_nodes | selectattr('initialized') | length == 0
  and (__vault_server_active_nodes | selectattr('reachable') | length > 0 or __vault_server_installs_active) }}
__vault_server_lacks_keys: "{{ vault_server_seal_type == 'shamir' and vault_server_unseal_keys | length == 0 }}"
__vault_server_join_advice: >-
  The nodes need the cluster's seal key, and both sites must reach each other's API port and cluster port.
  If the active site was restored or has recovered its quorum, stop the nodes of this site and move their data aside.
__vault_server_unseal_advice: >-
  To unseal the nodes, set vault_server_unseal_keys. Or run 'bao operator unseal' with the cluster's key shares on one node after the other.
  Then run the playbook again, which checks that no node of this site votes.
__vault_server_has_data: "{{ __vault_server_data.stat.exists | default(false) }}"
__vault_server_keeps_old_log: >-
  {{ vault_server_product == 'vault' and __vault_server_checked.keeps_old_log | default(false)
  and 'raft_wal' not in vault_server_raft and 'log_store' not in vault_server_raft }}
# Only an empty node joins. A node with data keeps its setting, so that a failover causes no restart at the next deployment.
__vault_server_joins_other_site: >-
  {{ __vault_server_site | length > 0
  and (__vault_server_old_settings.joins_as_non_voter if __vault_server_has_data else __vault_server_is_follower) }}

__vault_server_group: "{{ __vault_server_site.group | default(vault_server_group) }}"
__vault_server_hosts: "{{ groups[__vault_server_group] }}"
__vault_server_live_hosts: "{{ __vault_server_hosts | reject('in', __vault_server_sites.stopped | default([])) | list }}"
# With `serial`, each batch restarts only its own hosts. A `when` may have skipped some of them.
__vault_server_batch: >-
  {{ ansible_play_batch | map('extract', hostvars) | selectattr('__vault_server_outdated', 'defined') | map(attribute='inventory_hostname') }}
__vault_server_batch_urls: >-
  {{ __vault_server_batch | map('extract', hostvars, 'vault_api_addr') | map('custodes.security_dr._call', 'inputs.texts.server_address') }}
__vault_server_outdated_hosts: >-
  {{ __vault_server_batch | map('extract', hostvars) | selectattr('__vault_server_outdated') | map(attribute='inventory_hostname') }}
__vault_server_unconfigured_hosts: >-
  {{ __vault_server_hosts | map('extract', hostvars) | rejectattr('__vault_server_outdated', 'defined') | map(attribute='inventory_hostname') }}
__vault_server_peers: "{{ __vault_server_hosts | reject('==', inventory_hostname) | list }}"
__vault_server_nodes: >-
  {{ __vault_server_live_hosts | map('extract', hostvars) | map(attribute='vault_api_addr')
  | map('custodes.security_dr._call', 'inputs.texts.server_address') | list }}
# Host part of the address, with brackets for IPv6.
__vault_server_api_addr: "{{ vault_api_addr | custodes.security_dr._call('inputs.texts.server_address') }}"
__vault_server_host: "{{ __vault_server_api_addr | regex_replace('^https://|:[0-9]+$', '') }}"
# Secret options of seal stanzas. If they were in the configuration file, backups and diffs would expose them.
__vault_server_secret_options: [access_key, secret_key, session_token, client_secret, token, current_key, previous_key]
# env:// and file:// values are allowed, because they are only references that OpenBao resolves.
__vault_server_exposed_options: >-
  {{ vault_server_seal_options | dict2items | selectattr('key', 'in', __vault_server_secret_options)
  | rejectattr('value', 'match', '(env|file)://') | map(attribute='key') | list }}

# Modules that connect to Vault run on the controller, as in every playbook of the collection.
__vault_server_trust: "{{ {'ca_cert': vault_server_ca_cert} if vault_server_ca_cert else {} }}"
__vault_server_connection: >-
  {{ __vault_server_trust | combine({'namespace': ''}) | custodes.security_dr._call('inputs.paths.operator_path', 'files')
  | custodes.security_dr._call('inputs.paths.controller_connection') }}
__vault_server_login: >-
  {{ __vault_server_connection | combine(vault_server_auth) | custodes.security_dr._call('inputs.paths.operator_path')
  | custodes.security_dr._call('inputs.paths.controller_connection') }}
__vault_server_binary: >-
  {{ vault_server_binary if vault_server_binary_on_host | bool else vault_server_binary | custodes.security_dr._call('inputs.paths.operator_path') }}

# Existing configuration. It may have been written by another tool.
__vault_server_old_settings: >-
  {{ __vault_server_old.files[0].content | default('') | b64decode | custodes.security_dr._call('server.settings.read_settings', __vault_server_config_file) }}

# Each release has its own directory, named after the checksum of its archive or program. /usr/local/bin/vault is a link to
# the active release. The role changes the link only after it copied the program completely and checked that it runs.
__vault_server_release_file: "{{ vault_server_releases_directory }}/{{ __vault_server_sum[:12] }}/{{ __vault_server_traits.command }}"
# install_plugin.yml overrides these to install the KMS plugin with the same tasks.
__vault_server_archive: "{{ vault_server_archive if vault_server_install_method == 'archive' else '' }}"
__vault_server_archive_member: "{{ __vault_server_traits.command }}"
__vault_server_directory_option: vault_server_releases_directory
# Each plugin version has its own file name, so the configuration of a running node stays valid.
__vault_server_plugin_command: "{{ vault_server_kms_plugin.command | basename }}-{{ vault_server_kms_plugin.checksum[7:19] }}"
# The checksum of an archive does not verify the program in it. The role therefore records the program's checksum when it
# unpacks the archive.
__vault_server_release_sum: >-
  {{ __vault_server_release_record.content | default('') | b64decode | split(' ') | first if __vault_server_archive else __vault_server_sum }}
__vault_server_release_intact: "{{ __vault_server_release.stat.checksum is defined and __vault_server_release.stat.checksum == __vault_server_release_sum }}"
# Lines of namei output (mode, owner, group, name) with paths that another user could replace. A link has no mode. On Debian,
# the group staff has write access to /usr/local and is as trusted as root. Lines of ls output add the paths with an ACL that allows writing.
__vault_server_release_writable: >-
  {{ __vault_server_release_owners.stdout_lines | select('match', '[a-z-][rwxsStT-]{9}') | map('regex_replace', ' +', ' ') | unique
  | reject('match', 'l.{9} root |.{5}-..-. root |.{5}w..-. root (root|staff) ') | list
  + __vault_server_release_acls.stdout_lines | default([]) | select('match', '.{5}w.{4}[+]') | unique | list }}

# State before this run started Vault.
__vault_server_was_running: "{{ __vault_server_unit.status.ActiveState | default('inactive') in ['active', 'reloading', 'activating'] }}"
__vault_server_self: "{{ __vault_server_cluster.nodes | default([]) | selectattr('url', '==', __vault_server_api_addr) | first | default({}) }}"
# Whether a restart could interrupt the cluster. This is true if any node is unsealed, even if there is no leader at the moment.
__vault_server_serves: "{{ __vault_server_cluster.nodes | default([]) | selectattr('initialized') | rejectattr('sealed') | length > 0 }}"

# The options that rebuild_vault needs. The others are secret, are paths on the controller, or concern only one run.
__vault_server_saved_names: >-
  {{ q('ansible.builtin.varnames', '^vault_server_') | intersect(__vault_server_option_names) | sort
  | reject('match', 'vault_server_(auth|unseal_keys|environment|tls_cert|tls_key|ca_cert|group|wait_timeout|protect_data|upgrade_.*)$') }}
__vault_server_saved: >-
  {{ dict(__vault_server_saved_names | zip(q('ansible.builtin.vars', *__vault_server_saved_names)), environment_names=vault_server_environment | sort) }}
__vault_server_leader: "{{ __vault_server_cluster.nodes | default([]) | selectattr('is_leader') | map(attribute='url') | first | default('') }}"
__vault_server_option_names: "{{ (lookup('ansible.builtin.file', role_path ~ '/meta/argument_specs.yml') | from_yaml).argument_specs.main.options | list }}"

__vault_server_telemetry_default: {prometheus_retention_time: 24h, disable_hostname: true}
__vault_server_telemetry: >-
  {{ vault_server_telemetry
  | custodes.security_dr._call('inputs.texts.merged_default', __vault_server_telemetry_default, lookup('ansible.builtin.config', 'DEFAULT_HASH_BEHAVIOUR')) }}
# The rest of a URL may contain credentials, and numbers that are no version.
__vault_server_package_name: "{{ vault_server_package | urlsplit('path') | basename if '://' in vault_server_package else vault_server_package }}"

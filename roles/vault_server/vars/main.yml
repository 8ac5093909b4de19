---
__vault_server_config_file: "{{ vault_server_config_directory }}/vault.hcl"
__vault_server_environment_file: "{{ vault_server_config_directory }}/vault.env"
__vault_server_ca_file: "{{ vault_server_config_directory }}/ca.pem"
__vault_server_unit_file: /etc/systemd/system/vault.service
__vault_server_certificate_files: ["{{ __vault_server_ca_file }}", "{{ vault_server_tls_cert_file }}", "{{ vault_server_tls_key_file }}"]
__vault_server_program: "{{ '/usr/bin/vault' if vault_server_install_method == 'package' else '/usr/local/bin/vault' }}"
# The unit touches this file as root when Vault starts. If other files are newer, Vault needs a restart. The file is not
# in /run/vault, because the Vault user could write to it there.
__vault_server_started_file: /run/vault.started

__vault_server_hosts: "{{ groups[vault_server_group] }}"
# With `serial`, each batch restarts only its own hosts. A `when` may have skipped some of them.
__vault_server_batch: "{{ ansible_play_batch | map('extract', hostvars) | selectattr('__vault_server_outdated', 'defined') }}"
__vault_server_peers: "{{ __vault_server_hosts | reject('==', inventory_hostname) | list }}"
__vault_server_nodes: "{{ __vault_server_hosts | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
# Host part of the address, with brackets for IPv6.
__vault_server_host: "{{ vault_api_addr | regex_replace('^https://|:[0-9]+$', '') }}"
# Secret options of seal stanzas. In the configuration file, backups and diffs would expose them.
__vault_server_secret_options: [access_key, secret_key, session_token, client_secret, token]

# Modules that connect to Vault run on the controller, as in every playbook of the collection.
__vault_server_connection:
  ca_cert: "{{ vault_server_ca_cert | default(omit, true) }}"
  namespace: ""

# Existing configuration. It may have been written by another tool.
__vault_server_old_text: "{{ __vault_server_old.content | default('') | b64decode }}"
__vault_server_old_id: >-
  {{ __vault_server_old_text | regex_search('node_id"?\s*[:=]\s*"([^"]*)"', '\1') | default([''], true) | first }}
__vault_server_old_path: >-
  {{ __vault_server_old_text | regex_search('storage[^}]*?\bpath"?\s*[:=]\s*"([^"]*)"', '\1') | default([''], true) | first }}

# Each release has its own folder, named after the checksum of its archive or program. /usr/local/bin/vault is a link to
# the active release. The role changes the link only after it copied the program completely and checked that it runs.
__vault_server_release_file: "{{ vault_server_releases_directory }}/{{ __vault_server_sum[:12] }}/vault"
# Input for sha256sum. The checksum of an archive does not verify the program in it. Therefore, the role recorded the program's
# checksum when it unpacked the archive.
__vault_server_release_record: "{{ __vault_server_release_file ~ '.sha256' if vault_server_install_method == 'archive' else '-' }}"
# Lines of namei output (mode, owner, group, name) with paths that another user could replace. A link has no mode. On Debian,
# the group staff has write access to /usr/local and is as trusted as root.
__vault_server_release_writable: >-
  {{ __vault_server_release_owners.stdout_lines | select('match', '[a-z-][rwxsStT-]{9}') | map('regex_replace', ' +', ' ') | unique
  | reject('match', 'l.{9} root |.{5}-..-. root |.{5}w..-. root (root|staff) ') | list }}

# State before this run started Vault.
__vault_server_was_running: "{{ __vault_server_unit.status.ActiveState | default('inactive') in ['active', 'reloading', 'activating'] }}"
__vault_server_self: "{{ __vault_server_cluster.nodes | default([]) | selectattr('url', '==', vault_api_addr) | first | default({}) }}"
# Whether a restart could interrupt the cluster. An unsealed node is enough, even if there is no leader at the moment.
__vault_server_serves: "{{ __vault_server_cluster.nodes | default([]) | selectattr('initialized') | rejectattr('sealed') | length > 0 }}"

---
__vault_snapshot_user: custodes-snapshot
__vault_snapshot_home: /opt/custodes
__vault_snapshot_interpreter: /opt/custodes/venv/bin/python
__vault_snapshot_agent: /usr/local/bin/custodes
__vault_snapshot_suffix: "{{ '-' ~ vault_snapshot_name if vault_snapshot_name else '' }}"
__vault_snapshot_unit: custodes-snapshot{{ __vault_snapshot_suffix }}
__vault_snapshot_config_file: /etc/custodes/{{ 'snapshot' ~ __vault_snapshot_suffix ~ '/' if vault_snapshot_name else '' }}snapshot.json
__vault_snapshot_credentials_directory: "{{ __vault_snapshot_config_file | dirname }}/credentials"
__vault_snapshot_standby_unit: custodes-standby{{ __vault_snapshot_suffix }}
__vault_snapshot_stage_directory: /var/lib/custodes-standby
# A named agent that does not depend on the leader backs up another cluster than the one on this host.
__vault_snapshot_has_sites: >-
  {{ groups['vault_site_b'] | default([]) | length > 0 and group_names | intersect(['vault', 'vault_site_b']) | length > 0
  and (vault_snapshot_only_on_leader | bool or not vault_snapshot_name) }}
__vault_snapshot_site: >-
  {{ __vault_snapshot_site_record.content | default('') | b64decode | custodes.security_dr.site_state(inventory_hostname, groups) }}
__vault_snapshot_destinations: "{{ vault_snapshot_destinations | custodes.security_dr.stores('vault_snapshot_destinations') }}"
__vault_snapshot_plan: "{{ vault_rpo | default(none) | custodes.security_dr.snapshot_plan([__vault_snapshot_deployed | default({})]) }}"
__vault_snapshot_nightly_retention: "{{ {} if __vault_snapshot_plan.config else {'retention': {'max_age_days': 30, 'min_count': 7}} }}"
__vault_snapshot_agents: >-
  {{ ([inventory_hostname] + ansible_play_hosts) | map('extract', hostvars) | map(attribute='__vault_snapshot_deployed', default={}) | list }}
__vault_snapshot_delay: "{{ 0 if vault_snapshot_only_on_leader | bool else vault_snapshot_randomized_delay }}"
__vault_snapshot_store_plan: >-
  {{ vault_rpo | default(none) | custodes.security_dr.snapshot_plan(__vault_snapshot_agents, __vault_snapshot_destinations, __vault_snapshot_delay) }}
# The roles that share python.yml set this variable to their own stores.
__vault_snapshot_stores: "{{ __vault_snapshot_other_stores | default(__vault_snapshot_destinations) }}"
__vault_snapshot_needs_optional: >-
  {{ __vault_snapshot_stores | map(attribute='type') | intersect(['gcs', 'azure']) | length > 0
  or __vault_snapshot_stores | map('list') | flatten | select('match', 'age_') | list | length > 0 }}
# Ansible also accepts a list as one string with commas.
__vault_snapshot_has_list: "{{ vault_snapshot_requirements is not string or vault_snapshot_requirements is match('[^/]*[<>=,]') }}"
__vault_snapshot_list: "{{ [vault_snapshot_requirements] | flatten | join('\n') | regex_replace(', *(?=[A-Za-z](?![\\w,-]*]))', '\n') }}\n"
# Ansible's pip module needs the package "packaging" in the system's Python. Debian has venv in a separate package.
__vault_snapshot_packages:
  Debian: [python3-venv, python3-packaging]
  RedHat: [python3, python3-packaging]
  Suse: ["python3{{ ansible_facts['python']['version']['minor'] }}-packaging"]

__vault_snapshot_uses_approle: "{{ (vault_snapshot_vault.auth_method | default('approle')) == 'approle' }}"
__vault_snapshot_creates_approle: >-
  {{ __vault_snapshot_uses_approle and vault_snapshot_vault.role_id is not defined and vault_snapshot_admin | length > 0 }}
# All hosts share the AppRole, but only the first host reports a change to it.
__vault_snapshot_access_changed: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | map(attribute='__vault_snapshot_access.changed', default=false) | select | list | length > 0 }}
__vault_snapshot_approle_options:
  auth_method: approle
  mount_point: "{{ vault_snapshot_approle_mount }}"
  role_id: "{{ (__vault_snapshot_access | default({})).role_id | default('', true) }}"
  secret_id_credential: vault-secret-id
# Without its own URL, the administrator uses the agent's URL and the server name for that URL.
# For a stopped standby, it uses a node of the active site.
__vault_snapshot_active_urls: >-
  {{ __vault_snapshot_site.active_hosts | map('extract', hostvars) | map(attribute='vault_api_addr', default='') | select | list }}
__vault_snapshot_admin_options: >-
  {{ vault_snapshot_admin if vault_snapshot_admin.url is defined else
  vault_snapshot_admin | combine({'url': __vault_snapshot_active_urls[0]}) if __vault_snapshot_site.stopped and __vault_snapshot_active_urls else
  vault_snapshot_vault | dict2items | selectattr('key', 'in', ['url', 'tls_server_name']) | items2dict | combine(vault_snapshot_admin) }}
__vault_snapshot_previous_secret_id: "{{ __vault_snapshot_current_secret_id.content | default('') | b64decode | trim }}"
__vault_snapshot_secret_id_cidrs: "{{ __vault_snapshot_own_address.stdout_lines | default([]) | select | list }}"
# The service does not get the proxy variables of Ansible's session, so the login check must not use them either.
__vault_snapshot_login_options: >-
  {{ {'proxies': {}} | combine(__vault_snapshot_config.vault | dict2items | rejectattr('key', 'search', '_credential$') | items2dict) }}
__vault_snapshot_credential_names: >-
  {{ (vault_snapshot_credentials.keys() | list + (['vault-secret-id'] if __vault_snapshot_creates_approle else [])) | sort }}
__vault_snapshot_directories: >-
  {{ __vault_snapshot_destinations | selectattr('type', 'equalto', 'filesystem') | map(attribute='path') | list }}
__vault_snapshot_metrics_file: >-
  {{ (vault_snapshot_metrics_directory ~ '/vault_snapshot' ~ __vault_snapshot_suffix ~ '.prom') if vault_snapshot_metrics_directory | length > 0 else none }}
# The user prometheus owns /var/lib/prometheus, and could replace a subdirectory with a link that systemd cannot resolve. The service would
# then fail to start, so the unit names the directory that this user cannot replace.
__vault_snapshot_writable_metrics_path: "{{ vault_snapshot_metrics_directory | regex_replace('^/var/lib/prometheus/.*', '/var/lib/prometheus') }}"
__vault_snapshot_config: >-
  {{ __vault_snapshot_options | combine(__vault_snapshot_plan.config, {'site_host': inventory_hostname} if __vault_snapshot_has_sites else {}) }}
__vault_snapshot_options:
  name: "{{ vault_snapshot_name }}"
  vault: "{{ (__vault_snapshot_approle_options if __vault_snapshot_creates_approle else {}) | combine(vault_snapshot_vault) }}"
  destinations: "{{ __vault_snapshot_store_plan.destinations }}"
  heartbeat: "{{ vault_snapshot_heartbeat }}"
  state_directory: "{{ vault_snapshot_state_directory }}"
  metrics_file: "{{ __vault_snapshot_metrics_file }}"
  only_on_leader: "{{ vault_snapshot_only_on_leader | bool }}"
  first_byte_timeout: "{{ vault_snapshot_first_byte_timeout | custodes.security_dr.duration('vault_snapshot_first_byte_timeout') }}"
  max_key_loss_percent: "{{ vault_snapshot_max_key_loss_percent | int }}"
  read_back_every: "{{ vault_snapshot_read_back_every | int }}"
  recovery_role: "{{ vault_snapshot_recovery_role | default(none, true) }}"
  seal_key_id: "{{ vault_snapshot_seal_key_id | default(none, true) }}"
# The CronJob writes no metrics, because node_exporter cannot read a pod's files. It skips the leader check, because
# there is only one pod. All other options are the same as on hosts.
__vault_snapshot_kubernetes_config: "{{ __vault_snapshot_config | combine({'metrics_file': none, 'only_on_leader': false}) }}"

---
# Trailing slashes are removed, so that addresses can be compared.
__vault_recovery_nodes: "{{ vault_recovery_nodes | map('regex_replace', '/+$', '') | list }}"
__vault_recovery_auth_options:
  [auth_method, mount_point, token, token_path, token_file, role_id, secret_id, username, password, jwt, cert_auth_public_key,
   cert_auth_private_key, aws_profile, aws_access_key, aws_secret_key, aws_security_token, aws_iam_server_id, region, namespace]
# The login. A client certificate without an auth method only opens the connection.
__vault_recovery_auth: "{{ {} if vault_recovery_auth | sort == ['cert_auth_private_key', 'cert_auth_public_key'] else vault_recovery_auth }}"
__vault_recovery_hosts: "{{ groups['vault'] | default([]) if not __vault_recovery_pod_urls else [] }}"
# Only the task file find_pods.yml turns vault_recovery_kubernetes into these variables. A drill does not run it, so a drill never touches the pods.
__vault_recovery_statefulset: "{{ hostvars['localhost'].__vault_recovery_pods.kubernetes | default({}) }}"
__vault_recovery_pod_urls: "{{ hostvars['localhost'].__vault_recovery_pods.pods | default([]) | map(attribute='url') | list }}"
__vault_recovery_connection:
  ca_cert: "{{ __vault_recovery_ca_cert | default(omit, true) }}"
  tls_server_name: "{{ vault_recovery_tls_server_name | default(omit, true) if not __vault_recovery_is_drill else omit }}"
  resolve: "{{ vault_recovery_resolve | default(omit, true) if not __vault_recovery_is_drill else omit }}"
  cert_auth_public_key: "{{ vault_recovery_auth.cert_auth_public_key | default(omit, true) }}"
  cert_auth_private_key: "{{ vault_recovery_auth.cert_auth_private_key | default(omit, true) }}"
  kubernetes: "{{ __vault_recovery_statefulset | default(omit, true) }}"
  # Vault accepts most operations of a recovery only in the root namespace. The empty value overrides VAULT_NAMESPACE.
  namespace: ""
__vault_recovery_can_restart: "{{ __vault_recovery_statefulset | length > 0 or __vault_recovery_node_hosts | length == __vault_recovery_nodes | length }}"
# The API address of each host in the group `vault`, as vault_recovery_nodes spells it, or an empty string if the host has no address.
__vault_recovery_addresses: >-
  {{ __vault_recovery_hosts | map('extract', hostvars) | map(attribute='vault_api_addr', default='') | map('regex_replace', '/+$', '')
  | custodes.security_dr.spelled_as(__vault_recovery_nodes) }}
# The hosts that are nodes of this cluster. If vault_recovery_nodes is set, the group `vault` may belong to another
# cluster.
__vault_recovery_node_hosts: >-
  {{ __vault_recovery_hosts | zip(__vault_recovery_addresses) | selectattr(1, 'in', __vault_recovery_nodes) | map(attribute=0) | list }}
# The key shares from the variable, or from the prompt.
__vault_recovery_key_shares: >-
  {{ vault_recovery_key_shares | default((__vault_recovery_prompt | default({})).user_input | default('') | split, true) | unique(case_sensitive=true) }}
# A path overrides the store, so the same variables file works for a restore from a file and from the store.
__vault_recovery_from_store: "{{ vault_recovery_store | length > 0 and '/' not in vault_recovery_snapshot }}"
__vault_recovery_stores: "{{ [vault_recovery_store] + vault_recovery_other_stores }}"
__vault_recovery_locked_stores: "{{ __vault_recovery_stores | selectattr('age_recipients', 'defined') | rejectattr('age_identity', 'defined') }}"
__vault_recovery_age_identity: "{{ vault_recovery_age_identity | default(__vault_recovery_age_prompt.user_input, true) | default('') }}"
# The chosen snapshot, with the snapshots that were rejected before it.
__vault_recovery_chosen_snapshot: "{{ __vault_recovery_fetched if __vault_recovery_from_store else __vault_recovery_found }}"
__vault_recovery_task_results: "{{ ansible_failed_result.results | default([ansible_failed_result]) }}"
__vault_recovery_failure: "{{ __vault_recovery_task_results | map(attribute='msg', default='') | join(' ') }}"
__vault_recovery_accepted_risks: >-
  {{ [vault_recovery_accept_risks, 'leases' if __vault_recovery_is_drill else ''] | flatten | join(',') | split(',') | select | list }}
# The nodes of a drill cannot reach the databases, so they can neither revoke leases nor open connections.
__vault_recovery_is_drill: false
# Relative paths are relative to the directory in which ansible-playbook was started. By default, modules would resolve
# them against the playbook's directory.
# The restore of a drill is not a recovery of the cluster.
__vault_recovery_metrics_file: "{{ vault_recovery_metrics_file if vault_recovery_metrics_file and dr_drill_part is not defined else omit }}"
__vault_recovery_directory: "{{ vault_recovery_directory | custodes.security_dr.controller_path }}"
__vault_recovery_snapshot: "{{ vault_recovery_snapshot | custodes.security_dr.controller_path }}"
__vault_recovery_ca_cert: "{{ vault_recovery_ca_cert | custodes.security_dr.controller_path }}"
__vault_recovery_origin_id: "{{ (__vault_recovery_chosen_snapshot.manifest or {}).cluster_id | default('', true) }}"
# The node that the snapshot was taken from, as a list of at most one address. The manifest is untrusted, so only the scheme, host and port are kept.
__vault_recovery_manifest_urls: >-
  {{ [(__vault_recovery_chosen_snapshot.manifest | default({}, true)).node | default('', true) | regex_replace('/+$', '')] | difference(__vault_recovery_nodes)
  | map('regex_replace', '^([^/]*//)[^/]*@', __vault_recovery_first_group) | map('regex_search', __vault_recovery_address_pattern) | select | list }}
__vault_recovery_first_group: '\1'
__vault_recovery_address_pattern: '(?i)^https?://(\[[0-9a-f:.]+\]|[\w.-]+)(:[0-9]+)?'
# Addresses at which the source cluster may still run: the node that the snapshot was taken from, and every host in the
# group `vault`.
__vault_recovery_origin_urls: >-
  {{ (__vault_recovery_manifest_urls
  + (groups['vault'] | default([]) | map('extract', hostvars) | map(attribute='vault_api_addr', default='') | list))
  | map('regex_replace', '/+$', '') | select | unique | custodes.security_dr.spelled_as(__vault_recovery_nodes) | difference(__vault_recovery_nodes) }}
# The leader, as listed in vault_recovery_nodes. The leader address that a node reports may belong to another cluster.
__vault_recovery_leader: "{{ __vault_recovery_plan.leader or __vault_recovery_nodes | first }}"
# Token for the cluster to replace. The operator provides it, or the playbook generates it from key shares.
__vault_recovery_replace_token: "{{ vault_recovery_target_token | default(__vault_recovery_target_root.token, true) }}"
__vault_recovery_restore_token: "{{ __vault_recovery_replace_token if __vault_recovery_plan.action == 'replace' else __vault_recovery_init.root_token }}"
# If the seal type is Shamir, all nodes except the first join after the restore, when they are unsealed.
# In a cluster that is replaced, the leader may be another node than the first.
__vault_recovery_restore_nodes: "{{ [__vault_recovery_leader] if __vault_recovery_plan.seal_type == 'shamir' else __vault_recovery_nodes }}"
# Keys of the temporary cluster.
__vault_recovery_init: "{{ lookup('ansible.builtin.file', __vault_recovery_plan.init_file) | from_json }}"
# Root token of the temporary cluster. Empty if this recovery did not initialize a cluster.
__vault_recovery_temporary_token: >-
  {{ __vault_recovery_init.root_token if __vault_recovery_plan.init_file | default('') is file
  and (__vault_recovery_plan.action in ['initialize', 'continue'] or __vault_recovery_run.journal.temporary_cluster_id | default(none)) else '' }}
__vault_recovery_has_stale_node: "{{ __vault_recovery_canaries.stale_nodes | default([]) | length > 0 }}"
# `vault` or `openbao`. If the inventory does not set the product, the value that the nodes report is used.
__vault_recovery_product: >-
  {{ hostvars[__vault_recovery_hosts | first | default('localhost')].vault_product | default(__vault_recovery_plan.product) | default('vault', true) | lower }}
# ID of the cluster that this recovery initialized, as its leader reports it.
__vault_recovery_temporary_id: >-
  {{ __vault_recovery_temporary_cluster.nodes | selectattr('http_status', 'eq', 200) | map(attribute='cluster_id') | first | default('', true) }}
# Nodes of the cluster that are not part of this recovery and join later.
__vault_recovery_excluded_nodes: "{{ (__vault_recovery_pod_urls or __vault_recovery_addresses) | select | difference(__vault_recovery_nodes) }}"
# Whether a node failed to load the encryption keys of the restored snapshot.
__vault_recovery_missed_keys: >-
  {{ __vault_recovery_restored.missed_restore | default(false) or __vault_recovery_key_check.error_type | default('') == 'VaultMissedRestoreError' }}
__vault_recovery_has_late_joiners: "{{ __vault_recovery_excluded_nodes | length > 0 and __vault_recovery_plan.seal_type | default('shamir') != 'shamir' }}"
# Whether Vault has restarted since the restore. One restart is enough, unless a node missed the restored keys.
__vault_recovery_restarted: >-
  {{ (__vault_recovery_restart is defined and __vault_recovery_restart is not skipped) or __vault_recovery_run.journal.restore | default('') == 'done' and
  __vault_recovery_run.journal.steps | selectattr('name', 'match', 'Restart every node') | length > 0 }}
# The node that initialized the temporary cluster reports a generated name until it restarts. That restart is optional, and it
# must precede the unseal and the canaries.
__vault_recovery_keeps_temporary_name: >-
  {{ (__vault_recovery_temporary_step.journal | default(__vault_recovery_run.journal)).temporary_cluster_name | default('', true)
  is match('vault-cluster-[0-9a-f]{8}$') and __vault_recovery_canaries is not defined and not __vault_recovery_statefulset and not __vault_recovery_is_drill
  and __vault_recovery_host_locks | select('unreachable') | length == 0 }}
__vault_recovery_name_reason: a node still reports the name of the temporary cluster
# Why Vault must restart on every node after the restore. Empty if no restart is needed.
__vault_recovery_restart_reason: >-
  {{ 'a node missed the key change' if __vault_recovery_missed_keys
  else 'a node serves outdated data' if __vault_recovery_has_stale_node and __vault_recovery_plan.standby_reads | default(false)
  else '' if __vault_recovery_restarted
  else 'standby nodes still serve the old data' if __vault_recovery_plan.standby_reads | default(false)
  else 'a node that was left out joins later' if __vault_recovery_has_late_joiners and __vault_recovery_plan.standby_reads is defined
  else __vault_recovery_name_reason if __vault_recovery_keeps_temporary_name else '' }}
__vault_recovery_ca: "{{ lookup('ansible.builtin.file', __vault_recovery_ca_cert) if vault_recovery_ca_cert | length > 0 else '' }}"
# Each response, with the host that sent the query.
__vault_recovery_origin_responses: >-
  {%- set responses = [] -%}
  {%- for result in (__vault_recovery_node_queries | default({})).results | default([]) if result.responses is defined -%}
  {%- set _ = responses.extend(result.responses | map('combine', {'from': result.item})) -%}
  {%- endfor -%}
  {%- set _ = responses.extend((__vault_recovery_controller_query | default({})).responses | default([]) | map('combine', {'from': 'the controller'})) -%}
  {{ responses }}
# ID of the locks on the nodes. If it is empty, the ID is in the journal.
__vault_recovery_lock_id: ""
# Identity of this recovery in the locks on the nodes.
__vault_recovery_holder: "{{ hostvars['localhost'].__vault_recovery_run.holder }}"
# If a recovery fails after it changed a node, only a run with the same directory can resume it. Therefore, the nodes stay locked.
__vault_recovery_keeps_lock: "{{ (__vault_recovery_record | default({})).keeps_lock | default(false) }}"
# The hosts to lock. In a play on the nodes, each host locks itself, so all are locked in parallel.
__vault_recovery_lock_hosts: "{{ [inventory_hostname] | intersect(__vault_recovery_node_hosts) }}"
__vault_recovery_locks: "{{ __vault_recovery_pod_lock.locks | default(__vault_recovery_host_locks) }}"
# Lock results of all hosts, from any play.
__vault_recovery_host_locks: >-
  {{ (groups['vault'] | default([]) + ['localhost']) | unique | map('extract', hostvars)
  | map(attribute='__vault_recovery_lock.results', default=[]) | flatten }}
# A run that resumes a recovery may leave out nodes that an earlier run has locked.
__vault_recovery_earlier_locks: >-
  {%- set locks = [] -%}
  {%- if (__vault_recovery_run | default({})).resumed | default(false) -%}
  {%- for host in __vault_recovery_hosts | difference(__vault_recovery_node_hosts) -%}
  {%- set _ = locks.append({'item': host, 'path': hostvars[host].vault_recovery_lock_path | default(vault_recovery_lock_path)}) -%}
  {%- endfor -%}
  {%- endif -%}
  {{ locks }}

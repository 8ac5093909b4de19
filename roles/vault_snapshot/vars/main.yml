---
__vault_snapshot_home: /opt/custodes
__vault_snapshot_suffix: "{{ '-' ~ vault_snapshot_name if vault_snapshot_name else '' }}"
__vault_snapshot_destinations: "{{ vault_snapshot_destinations | custodes.security_dr.stores('vault_snapshot_destinations') }}"
# The CronJob in the cluster counts before its manifest, which may be missing or outdated on this controller.
__vault_snapshot_applied: "{{ [{'results': [{'content': __vault_cronjob.installed | b64encode}]}] if __vault_cronjob.installed | default('') else [] }}"
__vault_snapshot_installed: "{{ __vault_snapshot_applied + [__vault_snapshot_deployed | default({})] }}"
__vault_snapshot_plan: "{{ vault_rpo | default(none) | custodes.security_dr.snapshot_plan(__vault_snapshot_installed) }}"
__vault_snapshot_nightly_retention: "{{ {} if __vault_snapshot_plan.config else {'retention': {'max_age_days': 30, 'min_count': 7}} }}"
__vault_snapshot_local_store: >-
  {{ {'type': 'filesystem', 'path': '/var/backups/vault' ~ __vault_snapshot_suffix} | combine(__vault_snapshot_nightly_retention) }}
__vault_snapshot_default_destinations: "{{ vault_store | default([__vault_snapshot_local_store], true) }}"

# The roles that share python.yml set __vault_snapshot_other_stores to their own stores.
__vault_snapshot_stores: "{{ __vault_snapshot_other_stores | default(__vault_snapshot_destinations) }}"
__vault_snapshot_needs_optional: >-
  {{ __vault_snapshot_optional_is_needed if __vault_snapshot_optional_is_needed is defined else
  __vault_snapshot_stores | map(attribute='type') | intersect(['gcs', 'azure']) | length > 0
  or __vault_snapshot_stores | map('list') | flatten | select('match', 'age_') | list | length > 0 }}
# Ansible also accepts a list as one string with commas.
__vault_snapshot_has_list: "{{ vault_snapshot_requirements is not string or vault_snapshot_requirements is match('[^/]*[<>=,]') }}"
# The default is the role's file, even if the working directory has one of that name.
__vault_snapshot_lock_file: >-
  {{ 'requirements.lock' if vault_snapshot_requirements == 'requirements.lock'
  else vault_snapshot_requirements | custodes.security_dr._operator_path('files') }}
__vault_snapshot_list: "{{ [vault_snapshot_requirements] | flatten | join('\n') | regex_replace(', *(?=[A-Za-z](?![\\w,-]*]))', '\n') }}\n"
# Ansible's pip module needs the package "packaging" in the system's Python. Debian has venv in a separate package.
__vault_snapshot_packages:
  Debian: [python3-venv, python3-packaging]
  RedHat: [python3, python3-packaging]
  Suse: ["python3{{ ansible_facts['python']['version']['minor'] }}-packaging"]

__vault_snapshot_delay: "{{ 0 if vault_snapshot_only_on_leader | bool else vault_snapshot_randomized_delay }}"
__vault_snapshot_store_plan: >-
  {{ vault_rpo | default(none)
  | custodes.security_dr.snapshot_plan(__vault_snapshot_installed, __vault_snapshot_destinations, __vault_snapshot_delay) }}
__vault_snapshot_kubernetes_config: "{{ __vault_snapshot_kubernetes_options | combine(__vault_snapshot_plan.config) }}"
# There is only one pod, and node_exporter cannot read its files.
__vault_snapshot_kubernetes_options: >-
  {{ {
    'name': vault_snapshot_name,
    'vault': vault_snapshot_vault,
    'destinations': __vault_snapshot_store_plan.destinations,
    'heartbeat': vault_snapshot_heartbeat,
    'state_directory': vault_snapshot_state_directory,
    'metrics_file': none,
    'only_on_leader': false,
    'first_byte_timeout': vault_snapshot_first_byte_timeout | custodes.security_dr.duration('vault_snapshot_first_byte_timeout'),
    'max_key_loss_percent': vault_snapshot_max_key_loss_percent | int,
    'read_back_every': vault_snapshot_read_back_every | int,
    'recovery_role': vault_snapshot_recovery_role | default(none, true),
    'seal_key_id': vault_snapshot_seal_key_id | default(none, true),
  } }}

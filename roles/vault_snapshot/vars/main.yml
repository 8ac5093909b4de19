---
__vault_snapshot_home: /opt/custodes
__vault_snapshot_suffix: "{{ '-' ~ vault_snapshot_name if vault_snapshot_name else '' }}"
__vault_snapshot_plan: "{{ vault_rpo | default(none) | custodes.security_dr._call('protection.role_defaults.derive') }}"
__vault_snapshot_nightly_retention: "{{ {} if __vault_snapshot_plan.config else {'retention': {'max_age_days': 30, 'min_count': 7}} }}"
__vault_snapshot_local_store: >-
  {{ {'type': 'filesystem', 'path': '/var/backups/vault' ~ __vault_snapshot_suffix} | combine(__vault_snapshot_nightly_retention) }}
__vault_snapshot_default_destinations: "{{ vault_store | default([__vault_snapshot_local_store], true) }}"
__vault_snapshot_kubernetes_security_context_default:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}

# Ansible also accepts a list as one string with commas.
__vault_snapshot_has_list: "{{ vault_snapshot_requirements is not string or vault_snapshot_requirements is match('[^/]*[<>=,]') }}"
__vault_snapshot_custom_lock: >-
  {{ '' if vault_snapshot_requirements == 'requirements.lock' else query('ansible.builtin.file', __vault_snapshot_lock_file, errors='ignore') | join }}
# The default is the role's file, even if the working directory has one of that name.
__vault_snapshot_lock_file: >-
  {{ 'requirements.lock' if vault_snapshot_requirements == 'requirements.lock'
  else vault_snapshot_requirements | custodes.security_dr._call('inputs.paths.operator_path', 'files') }}
__vault_snapshot_list: "{{ [vault_snapshot_requirements] | flatten | join('\n') | regex_replace(', *(?=[A-Za-z](?![\\w,-]*]))', '\n') }}\n"
# Ansible's pip module needs the package "packaging" in the system's Python. Debian has venv in a separate package.
__vault_snapshot_packages:
  Debian: [python3-venv, python3-packaging]
  RedHat: [python3, python3-packaging]
  Suse: ["python3{{ ansible_facts['python']['version']['minor'] }}-packaging"]

---
- name: Check whether the source cluster is still running
  ansible.builtin.include_tasks: origin.yml
  when: __vault_recovery_origin_urls | length > 0

- name: Identify the cluster if a previous run ended before it recorded the restored ID
  ansible.builtin.include_tasks: identify.yml
  when:
    - __vault_recovery_run.journal.restore | default('') in ['begun', 'done'] and not ansible_check_mode
    - not __vault_recovery_origin_id and not __vault_recovery_run.journal.restored_cluster_id | default('')
    - (__vault_recovery_run.journal.snapshot | default({}, true)).sha256 | default('') == __vault_recovery_chosen_snapshot.sha256

- name: Plan the recovery
  ansible.builtin.import_tasks: plan.yml

- name: Show the recovery plan
  ansible.builtin.debug:
    msg: "{{ __vault_recovery_plan.summary }}"

- name: Check that the playbook can restart the nodes if the restore will require it
  ansible.builtin.include_tasks: check_restart.yml
  when:
    - __vault_recovery_plan.action in ['initialize', 'continue', 'replace']
    - __vault_recovery_plan.standby_reads or __vault_recovery_has_late_joiners
    - __vault_recovery_node_hosts | length == __vault_recovery_nodes | length

- name: Record the preflight checks
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Preflight
    directory: "{{ __vault_recovery_directory }}"
    facts:
      checks: "{{ __vault_recovery_plan.checks }}"
      product: "{{ __vault_recovery_plan.product }}"
      server_versions: "{{ __vault_recovery_plan.versions }}"
    detail:
      action: "{{ __vault_recovery_plan.action }}"

# The playbook prompts now, so that the rest of the recovery needs no operator. If the seal type is Shamir, the key
# shares unseal the nodes. If vault_recovery_auth is not set, the key shares also generate the root token that reads the
# canaries.
- name: Get the key shares from the operator
  ansible.builtin.include_tasks: prompt.yml
  when:
    - vault_recovery_key_shares | unique(case_sensitive=true) | length < __vault_recovery_plan.key_threshold
    - not ansible_check_mode or vault_recovery_key_shares | length > 0

- name: Check the dependencies of the snapshot
  ansible.builtin.import_tasks: check_risks.yml
  when: __vault_recovery_plan.action != 'nothing'

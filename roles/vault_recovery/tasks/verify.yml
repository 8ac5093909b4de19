---
- name: Generate a root token to read the canaries
  custodes.security_dr.vault_generate_root:
    url: "{{ __vault_recovery_nodes | first }}"
    key_shares: "{{ __vault_recovery_key_shares }}"
    nodes: "{{ __vault_recovery_nodes }}"
    cancel_existing: true
  no_log: true
  register: __vault_recovery_root
  failed_when: false
  when: __vault_recovery_auth | length == 0

# no_log hides the error of the previous task, so this task reports the error.
- name: Fail if the root token for reading the canaries was not generated
  ansible.builtin.fail:
    msg: "{{ __vault_recovery_root.msg }}"
  when:
    - __vault_recovery_auth | length == 0
    - __vault_recovery_root.token is not defined

- name: Verify the restored cluster
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_recovery_options | combine(__vault_recovery_login) }}"
  vars:
    # vault_recovery_auth can specify another namespace for the login.
    __vault_recovery_options: "{{ __vault_recovery_connection | combine({'namespace': vault_recovery_namespace if __vault_recovery_auth else ''}) }}"
    __vault_recovery_login: >-
      {{ __vault_recovery_auth | default({'token': __vault_recovery_root.token | default(omit)}, true) }}
    # On a node that missed the restored keys, every read fails (OpenBao), or every login fails with a specific error
    # (Vault). A restart repairs such a node. Wrong credentials (VaultAuthError) do not count, because a restart does not fix them.
    __vault_recovery_read_failed: >-
      {{ (__vault_recovery_canaries.msg is defined and __vault_recovery_canaries.error_type | default('') != 'VaultAuthError')
      or not __vault_recovery_canaries.readable | default(true) or __vault_recovery_has_stale_node }}
    __vault_recovery_last_read_var: "{{ '__vault_recovery_canaries' ~ ('_retry' if __vault_recovery_read_failed else '') }}"
    __vault_recovery_read_vars: ["{{ __vault_recovery_last_read_var }}", __vault_recovery_dynamic_reads]
    __vault_recovery_secrets: >-
      {{ q('ansible.builtin.vars', *__vault_recovery_read_vars, default={}) | selectattr('secrets', 'defined') | map(attribute='secrets') | flatten }}
    __vault_recovery_readable: "{{ __vault_recovery_secrets | rejectattr('readable') | length == 0 }}"
  block:
    - name: Read every canary on every node
      custodes.security_dr.vault_secret_info:
        nodes: "{{ __vault_recovery_nodes }}"
        path: "{{ vault_recovery_canaries }}"
        compare_nodes: true
        invalid_token: "{{ __vault_recovery_temporary_token | default(omit, true) }}"
        secret_namespace: "{{ vault_recovery_namespace | default(omit, true) }}"
        wait_timeout: "{{ vault_recovery_wait_timeout }}"
      register: __vault_recovery_canaries
      failed_when: false

    # The previous task has waited for the cluster. If the restore failed, that task's result describes the previous data.
    - name: Check the marker of the restore
      ansible.builtin.import_tasks: check_marker.yml

    - name: Fail if the login was refused
      ansible.builtin.fail:
        msg: >-
          {{ __vault_recovery_canaries.msg }} Vault serves the recovered data, but no canary was read. Correct
          vault_recovery_auth and run the playbook again: it continues with the canaries.
      when: __vault_recovery_canaries.error_type | default('') == 'VaultAuthError'

    - name: Check whether Vault must restart because a canary could not be read
      ansible.builtin.include_tasks: restart.yml
      when: __vault_recovery_read_failed

    - name: Read every canary on every node again
      custodes.security_dr.vault_secret_info:
        nodes: "{{ __vault_recovery_nodes }}"
        path: "{{ vault_recovery_canaries }}"
        compare_nodes: true
        invalid_token: "{{ __vault_recovery_temporary_token | default(omit, true) }}"
        secret_namespace: "{{ vault_recovery_namespace | default(omit, true) }}"
        wait_timeout: "{{ vault_recovery_wait_timeout }}"
      register: __vault_recovery_canaries_retry
      when: __vault_recovery_read_failed

    - name: Check the marker again if the first check had no result
      ansible.builtin.include_tasks: check_marker.yml
      when: __vault_recovery_marker.problem | default('') | length > 0

    - name: Fail if a node serves outdated data
      ansible.builtin.fail:
        msg: >-
          The recovery is not complete: {{ __vault_recovery_canaries_retry.stale_nodes | join(' ') }} Stop Vault on all
          nodes, then start it on all nodes. Do not delete their data. Then run the playbook again: it continues with
          the canaries.
      when: __vault_recovery_canaries_retry.stale_nodes | default([]) | length > 0

    - name: Record the results of the canaries
      custodes.security_dr.vault_recovery_record:
        state: step
        step: Read the canaries on every node
        directory: "{{ __vault_recovery_directory }}"
        facts:
          product: "{{ __vault_recovery_plan.product | default(none) }}"
          secrets: "{{ __vault_recovery_secrets }}"
      register: __vault_recovery_canary_step

    - name: Request test credentials from every dynamic canary path
      custodes.security_dr.vault_secret_info:
        url: "{{ __vault_recovery_nodes | first }}"
        path: "{{ vault_recovery_dynamic_canaries }}"
        secret_namespace: "{{ vault_recovery_namespace | default(omit, true) }}"
      register: __vault_recovery_dynamic_reads
      when: vault_recovery_dynamic_canaries | length > 0

    - name: Record the results of the dynamic canaries
      custodes.security_dr.vault_recovery_record:
        state: step
        step: Issue the dynamic canaries
        directory: "{{ __vault_recovery_directory }}"
        facts:
          dynamic_canaries: "{{ vault_recovery_dynamic_canaries }}"
          secrets: "{{ __vault_recovery_secrets }}"
      when: vault_recovery_dynamic_canaries | length > 0

    - name: Check the audit devices, namespaces, plugins, leases and database connections
      custodes.security_dr.vault_recovery_postcheck:
        url: "{{ __vault_recovery_nodes | first }}"
        nodes: "{{ __vault_recovery_nodes }}"
        snapshot: "{{ __vault_recovery_canary_step.journal.snapshot | default({}, true) }}"
        started_at: "{{ __vault_recovery_canary_step.journal.started_at }}"
        check_databases: "{{ not __vault_recovery_is_drill }}"
      register: __vault_recovery_postcheck
      # If this task fails, the recovery record lists the checks as not run.
      failed_when: false

    - name: Record the parts of the cluster that do not work
      custodes.security_dr.vault_recovery_record:
        state: step
        step: Check the dependencies
        directory: "{{ __vault_recovery_directory }}"
        facts:
          generate_root_enabled: "{{ vault_recovery_generate_root_enabled | bool }}"
          risks: "{{ __vault_recovery_risks.risks | default([]) }}"
          postcheck:
            problems: "{{ __vault_recovery_postcheck.problems | default([]) }}"
            leases: "{{ __vault_recovery_postcheck.leases | default([]) }}"
            unchecked: >-
              {{ (['whether the restore replaced the data (' ~ __vault_recovery_marker.problem ~ ')'] if __vault_recovery_marker.problem | default('') else [])
              + __vault_recovery_postcheck.unchecked | default(['all dependencies: ' ~ __vault_recovery_postcheck.msg | default('')]) }}

    # Only a quorum recovery plans voters. OpenBao keeps its permanent non-voters in storage, which peers.json does not change.
    - name: Promote the planned voters that are permanent non-voters
      custodes.security_dr.vault_raft_promote:
        url: "{{ __vault_recovery_nodes | first }}"
        node_ids: "{{ __vault_recovery_plan.voters }}"
      register: __vault_recovery_promotion
      # The cluster serves requests, so a failure is only a warning in the record.
      failed_when: false
      when: __vault_recovery_plan.voters is defined and __vault_recovery_plan.product != 'Vault'

    - name: Wait until the cluster tolerates the loss of a node
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ __vault_recovery_nodes }}"
        wait_for: redundant
        # A token from a child namespace can never read the autopilot state, and waiting does not repair a failed promotion.
        wait_timeout: >-
          {{ 0 if (__vault_recovery_options | combine(__vault_recovery_auth)).namespace or __vault_recovery_promotion.msg is defined
          else vault_recovery_redundancy_timeout }}
      register: __vault_recovery_redundant
      # The secrets are already readable, so a timeout is only a warning in the record. A node without the restored keys
      # is a failure: that node forwards reads, but it can never become the leader.
      failed_when: __vault_recovery_redundant.missed_keys | default(false)
      when: __vault_recovery_readable

    - name: Record whether the cluster tolerates the loss of a node
      custodes.security_dr.vault_recovery_record:
        state: step
        step: Tolerates the loss of a node
        directory: "{{ __vault_recovery_directory }}"
        facts:
          redundant: "{{ __vault_recovery_tolerance | int > 0 and __vault_recovery_promotion.msg is not defined }}"
        detail:
          problem: "{{ __vault_recovery_promotion.msg | default(__vault_recovery_wait_problem) }}"
      vars:
        __vault_recovery_wait_problem: >-
          {{ __vault_recovery_redundant.msg | default(__vault_recovery_voter_warning if __vault_recovery_tolerance | int == 0 else '') }}
        __vault_recovery_tolerance: "{{ (__vault_recovery_redundant.autopilot | default({}, true)).failure_tolerance | default(0) }}"
        __vault_recovery_voters: "{{ (__vault_recovery_redundant.autopilot | default({}, true)).voters | default([]) }}"
        __vault_recovery_voter_warning: "the number of voters is {{ __vault_recovery_voters | length }}, and three are needed"
      when: __vault_recovery_readable

    - name: Fail if a canary cannot be read
      ansible.builtin.fail:
        msg: >-
          Vault serves the recovered data, but not every canary is readable:
          {{ __vault_recovery_secrets | map(attribute='problem') | select | join(' ') }}
          {{ __vault_recovery_postcheck.problems | default([]) | join(' ') }}
      when: not __vault_recovery_readable

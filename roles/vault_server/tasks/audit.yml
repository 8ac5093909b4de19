---
# Vault enables an audit device only through its API. The tasks run once per play.
- name: Note that a new cluster has no audit device yet
  custodes.security_dr._call:
    on_controller: terminal.remarks.note
    text: >-
      Vault is not initialized, so it has no audit device for {{ vault_server_audit_file }} yet. Unless you restore a snapshot,
      initialize Vault, log in, and run deploy_vault again.
  run_once: true # noqa: run-once[task]
  when: __vault_server_now.nodes | selectattr('initialized') | length == 0

- name: Make sure that Vault writes the audit file
  run_once: true # noqa: run-once[task]
  vars:
    __vault_server_serving_urls: "{{ __vault_server_now.nodes | selectattr('serving') | map(attribute='url') | list }}"
    # A node without the log directory could not become the leader.
    __vault_server_may_enable: "{{ __vault_server_unconfigured_hosts | length == 0 }}"
    __vault_server_is_answered: "{{ __vault_server_audit.file_path is defined }}"
    __vault_server_open_files: >-
      {{ __vault_server_sources.results | default([]) | map(attribute='observation.audit_files', default=[]) | flatten }}
  when: __vault_server_now.nodes | selectattr('initialized') | length > 0
  block:
    # The open point below reports a failure.
    - name: Enable the audit device with vault_server_auth or the operator's token
      custodes.security_dr._call:
        on_host: vault.node.api_tasks.enable_audit_file
        url: "{{ __vault_server_serving_urls | first }}"
        file_path: "{{ vault_server_audit_file }}"
        arguments: "{{ __vault_server_login }}"
      check_mode: "{{ not __vault_server_may_enable }}"
      delegate_to: localhost
      become: false
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: __vault_server_audit
      failed_when: false
      when: __vault_server_serving_urls | length > 0

    - name: Report that the audit device needs a run on every node
      custodes.security_dr._call:
        on_controller: terminal.remarks.open_point
        text: >-
          Vault has no audit device for {{ vault_server_audit_file }}. The role enables it only in a run that configures every node.
          Run deploy_vault without --limit.
      when: __vault_server_audit is changed and not __vault_server_may_enable

    # Without a login, only the open file of the leader shows the device.
    - name: Find the audit files that the nodes write
      custodes.security_dr._call:
        on_host: vault.node.log_sources.list_sources
      delegate_to: "{{ __vault_server_node }}"
      loop: "{{ __vault_server_live_hosts }}"
      loop_control:
        loop_var: __vault_server_node
      register: __vault_server_sources
      failed_when: false
      ignore_unreachable: true
      when: not __vault_server_is_answered

    - name: Report that the audit device is not enabled
      custodes.security_dr._call:
        on_controller: terminal.remarks.open_point
        text: >-
          No node writes {{ vault_server_audit_file }}, and the role cannot enable the audit device.
          {{ __vault_server_audit.msg | default('No node serves requests.') }}
          Run deploy_vault again with an unsealed cluster, and with vault_server_auth or your own token.
      when: not __vault_server_is_answered and vault_server_audit_file not in __vault_server_open_files

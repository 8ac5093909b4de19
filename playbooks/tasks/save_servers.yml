---
# Saves the server of each host in __vault_saved_server, for collect_servers in kit/servers.py. No task fails.
# Import this file as root on the nodes, after their agents are installed.
#
# __save_servers_audit_logs  Paths of the cluster's audit logs.

- name: Describe the server without its secrets
  custodes.security_dr._vault_server_step:
    step: capture
    options:
      service: "{{ vault_recovery_service | default('') }}"
      port: "{{ vault_api_addr | default('') | custodes.security_dr.server_address | urlsplit('port') | default(8200, true) }}"
      audit_logs: "{{ __save_servers_audit_logs | default([]) }}"
      agent_name: "{{ vault_snapshot_name | default('') }}"
  register: __save_servers_captured

- name: Store the server's program and plugins
  custodes.security_dr._vault_server_step:
    step: upload
    options:
      captured: __save_servers_captured
      agent_name: "{{ vault_snapshot_name | default('') }}"
      is_wanted: "{{ vault_protect_save_program | default(true) | bool }}"
      reads_back: "{{ vault_protect_prove_again | default(false) | bool }}"
  register: __vault_saved_server
  # Hosts that share a store must not upload the same file simultaneously.
  throttle: 1

---
# The API shows the votes only with a token, and the role may have none for the active site.
- name: Read the votes from the node's own database
  custodes.security_dr._call:
    on_host: vault.node.role_tasks.read_votes
    path: "{{ vault_server_data_path }}"
    index: "{{ __vault_server_following.nodes | map(attribute='raft_applied_index') | select | max }}"
    wait_timeout: "{{ vault_server_wait_timeout }}"
  register: __vault_server_stored

- name: Demote the nodes of this site that vote or will be promoted
  custodes.security_dr._call:
    on_host: vault.node.api_tasks.demote_voters
    url: "{{ __vault_server_sites.serving_url }}"
    copies: "{{ __vault_server_batch | map('extract', hostvars) | map(attribute='__vault_server_stored.votes') }}"
    standby: "{{ __vault_server_hosts | map('extract', hostvars, 'vault_api_addr') | map('custodes.security_dr._call', 'inputs.texts.server_address') }}"
    wait_timeout: "{{ vault_server_wait_timeout }}"
    arguments: "{{ __vault_server_login }}"
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"

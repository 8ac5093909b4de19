---
# Restarts one node, __vault_server_node. The tasks run once per play. Tasks that act on the node are delegated to it.
# A run that unseals no node must work with placeholders, so the preflight cannot check the key shares.
- name: Fail if a key share is invalid
  ansible.builtin.assert:
    that: vault_server_unseal_keys | custodes.security_dr._call('inputs.logins.key_shares', 'vault_server_unseal_keys') | length > 0
    quiet: true
  when:
    - vault_server_unseal_keys | length > 0
    - __vault_server_serves
    - vault_server_seal_type == 'shamir'

- name: "Check that Vault would start again on {{ __vault_server_node }}"
  custodes.security_dr._call:
    on_host: vault.node.role_tasks.check_restart
    service: "{{ vault_server_service }}"
    protect_data: "{{ vault_server_protect_data }}"
  delegate_to: "{{ __vault_server_node }}"
  when: not ansible_check_mode

- name: "Wait until the cluster tolerates a restart of {{ __vault_server_node }}"
  custodes.security_dr.vault_cluster_info:
    # All other nodes must serve requests, even if this node does not.
    nodes: "{{ __vault_server_nodes if hostvars[__vault_server_node].__vault_server_turn | int > 0 else __vault_server_others }}"
    wait_for: serving
    wait_timeout: "{{ vault_server_wait_timeout }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_server_others: >-
      {{ __vault_server_nodes | reject('==', hostvars[__vault_server_node].vault_api_addr | custodes.security_dr._call('inputs.texts.server_address')) | list }}
  # Do not wait if no node serves requests, because a restart then interrupts nothing.
  when:
    - __vault_server_serves
    - not ansible_check_mode

- name: "Transfer the leadership from {{ __vault_server_node }}"
  custodes.security_dr._call:
    on_host: vault.node.api_tasks.step_down
    url: "{{ hostvars[__vault_server_node].vault_api_addr }}"
    arguments: "{{ __vault_server_login }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - vault_server_auth | length > 0
    - hostvars[__vault_server_node].__vault_server_turn | int == 2
    - __vault_server_nodes | length > 1

- name: "Restart Vault and wait until it serves requests on {{ __vault_server_node }}"
  block:
    - name: "Reset systemd's start limit on {{ __vault_server_node }}"
      ansible.builtin.command:
        argv: [systemctl, reset-failed, "{{ vault_server_service }}"]
      delegate_to: "{{ __vault_server_node }}"
      changed_when: false
      failed_when: false

    - name: "Restart Vault on {{ __vault_server_node }}"
      ansible.builtin.systemd_service:
        name: "{{ vault_server_service }}"
        state: restarted
      delegate_to: "{{ __vault_server_node }}"

    - name: "Wait for {{ __vault_server_node }}"
      ansible.builtin.include_tasks: wait.yml
      when: not ansible_check_mode

  rescue:
    - name: "Fail because Vault does not serve requests after the restart of {{ __vault_server_node }}"
      ansible.builtin.fail:
        msg: >-
          {{ __vault_server_node }} was restarted but does not serve requests:
          {{ ansible_failed_result.msg | default('') }} No other node was restarted after it. If the node is sealed,
          unseal it or set vault_server_unseal_keys. Otherwise read 'journalctl -u {{ vault_server_service }}' on the node. Then run the
          playbook again to continue with the next node.

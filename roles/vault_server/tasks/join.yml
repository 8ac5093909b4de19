---
# Lets one node of the standby site, __vault_server_node, follow the active site. The tasks run once per play.
- name: "Reset systemd's start limit on {{ __vault_server_node }}"
  ansible.builtin.command:
    argv: [systemctl, reset-failed, "{{ vault_server_service }}"]
  delegate_to: "{{ __vault_server_node }}"
  changed_when: false
  failed_when: false

- name: "Start Vault with its current files on {{ __vault_server_node }}"
  ansible.builtin.systemd_service:
    name: "{{ vault_server_service }}"
    state: "{{ 'restarted' if hostvars[__vault_server_node].__vault_server_outdated else 'started' }}"
  delegate_to: "{{ __vault_server_node }}"

# Without key shares, the node cannot join yet. follow.yml reports that after all nodes have started.
- name: "Wait for the join of {{ __vault_server_node }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_server_url: "{{ hostvars[__vault_server_node].vault_api_addr | custodes.security_dr._call('inputs.texts.server_address') }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  when: not __vault_server_lacks_keys
  block:
    # With a Shamir seal, the last key share completes the join.
    - name: "Unseal {{ __vault_server_node }}"
      custodes.security_dr.vault_unseal:
        url: "{{ __vault_server_url }}"
        key_shares: "{{ vault_server_unseal_keys | custodes.security_dr._call('inputs.logins.key_shares', 'vault_server_unseal_keys') }}"
        reset: true
        wait_timeout: "{{ vault_server_wait_timeout }}"
      when: vault_server_seal_type == 'shamir'

    - name: "Wait for a known leader on {{ __vault_server_node }}"
      custodes.security_dr.vault_cluster_info:
        nodes: ["{{ __vault_server_sites.serving_url }}", "{{ __vault_server_url }}"]
        wait_for: serving
        wait_timeout: "{{ vault_server_wait_timeout }}"

  rescue:
    - name: "Fail because Vault does not follow the active site on {{ __vault_server_node }}"
      ansible.builtin.fail:
        msg: >-
          {{ __vault_server_node }} is installed and running, but does not follow the active site. {{ ansible_failed_result.msg | default('') }}
          No other node was started after it. {{ __vault_server_join_advice }}

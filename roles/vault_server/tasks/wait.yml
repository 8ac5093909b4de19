---
- name: "From the controller, check node {{ __vault_server_node }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_server_url: "{{ hostvars[__vault_server_node].vault_api_addr | custodes.security_dr._call('inputs.texts.server_address') }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  block:
    - name: "Wait for a response from {{ __vault_server_node }}"
      custodes.security_dr.vault_cluster_info:
        nodes: ["{{ __vault_server_url }}"]
        wait_for: reachable
        wait_timeout: "{{ vault_server_wait_timeout }}"
      register: __vault_server_after_restart

    - name: "Fail if there are no key shares to unseal {{ __vault_server_node }}"
      ansible.builtin.fail:
        msg: The node is sealed, and vault_server_unseal_keys is empty.
      when:
        - __vault_server_serves
        - __vault_server_after_restart.nodes[0].seal.type == 'shamir'
        - __vault_server_after_restart.nodes[0].sealed
        - vault_server_unseal_keys | length == 0

    - name: "Unseal {{ __vault_server_node }}"
      custodes.security_dr.vault_unseal:
        url: "{{ __vault_server_url }}"
        key_shares: "{{ vault_server_unseal_keys | custodes.security_dr._call('inputs.logins.key_shares', 'vault_server_unseal_keys') }}"
        reset: true
      when:
        - vault_server_unseal_keys | length > 0
        - __vault_server_serves
        - __vault_server_after_restart.nodes[0].seal.type == 'shamir'

    - name: "Wait until all nodes serve requests, including {{ __vault_server_node }}"
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ __vault_server_nodes }}"
        # A node that serves requests may still lag behind. Only autopilot reports the lag, and its API requires a login.
        # The nodes of a standby site have no vote, so their lag does not endanger the quorum.
        wait_for: "{{ 'redundant' if vault_server_auth | length > 0 and not __vault_server_is_follower else 'serving' }}"
        wait_timeout: "{{ vault_server_wait_timeout }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_server_login }}"
      when: __vault_server_serves

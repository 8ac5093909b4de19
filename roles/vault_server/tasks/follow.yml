---
- name: Show that there is no cluster to follow yet
  ansible.builtin.debug:
    msg: >-
      WARNING: no node of the active site served requests when this run began, so the playbook has not verified that this site follows it.
      Run the playbook again when the active site is initialized and unsealed.
  run_once: true # noqa: run-once[task]
  when: __vault_server_sites.serving_url | length == 0

- name: Verify that this site follows the active site
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_server_followers: "{{ __vault_server_batch | map(attribute='vault_api_addr') | map('custodes.security_dr.server_address') }}"
    __vault_server_lacks_keys: "{{ vault_server_seal_type == 'shamir' and vault_server_unseal_keys | length == 0 }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  when: __vault_server_sites.serving_url | length > 0
  block:
    # With a Shamir seal, the last key share completes the join.
    - name: Unseal the nodes that join
      custodes.security_dr.vault_unseal:
        url: "{{ item }}"
        key_shares: "{{ vault_server_unseal_keys | custodes.security_dr.key_shares('vault_server_unseal_keys') }}"
        reset: true
        wait_timeout: "{{ vault_server_wait_timeout }}"
      loop: "{{ __vault_server_followers }}"
      when: vault_server_seal_type == 'shamir' and not __vault_server_lacks_keys

    - name: Wait until every node follows the leader of the active site
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ [__vault_server_sites.serving_url] + __vault_server_followers }}"
        wait_for: serving
        wait_timeout: "{{ 10 if __vault_server_lacks_keys else vault_server_wait_timeout }}"
      register: __vault_server_following
      failed_when: false

    - name: Fail if a node does not follow
      ansible.builtin.fail:
        msg: >-
          This site is installed and running, but does not follow the active site. {{ __vault_server_following.msg }}
          {{ "To unseal the nodes, set vault_server_unseal_keys, or run 'bao operator unseal' on each of them with the cluster's key shares."
          if __vault_server_lacks_keys else "The nodes need the cluster's seal key, and both sites must reach each other's API port and cluster port." }}
          If the active site was restored or has recovered its quorum, stop the nodes of this site and move their data aside.
      when: __vault_server_following.nodes is not defined

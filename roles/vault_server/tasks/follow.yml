---
- name: Report that there is no cluster to follow
  run_once: true # noqa: run-once[task]
  vars:
    __vault_server_unverified: >-
      No node of the active site served requests when this run began, so the playbook has not verified that the standby site follows it
      and has no vote. Run the playbook again when the active site is initialized and unsealed.
  when: __vault_server_sites.serving_url | length == 0
  block:
    - name: Note that the active site is new
      custodes.security_dr._call:
        on_controller: terminal.remarks.note
        text: "{{ __vault_server_unverified }}"
      when: __vault_server_active_is_new

    - name: Report that the active site does not serve requests
      custodes.security_dr._call:
        on_controller: terminal.remarks.open_point
        text: "{{ __vault_server_unverified }}"
      when: not __vault_server_active_is_new

- name: Verify that this site follows the active site
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault_server_followers: "{{ __vault_server_batch_urls }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  when: __vault_server_sites.serving_url | length > 0
  block:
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
          {{ __vault_server_unseal_advice if __vault_server_lacks_keys else __vault_server_join_advice }}
      when: __vault_server_following.nodes is not defined

- name: Verify that this site has no vote
  ansible.builtin.include_tasks: votes.yml
  when: __vault_server_sites.serving_url | length > 0

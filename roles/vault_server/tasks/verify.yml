---
- name: Check the cluster from the controller
  run_once: true # noqa: run-once[task]
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  block:
    # This task does not check hosts that are excluded by --limit or that belong to a later batch.
    - name: Wait until every node in this run responds
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ __vault_server_batch_urls }}"
        wait_for: reachable
        wait_timeout: "{{ vault_server_wait_timeout }}"
      register: __vault_server_now

    - name: Enable the audit device
      custodes.security_dr.vault_audit_file:
        url: "{{ __vault_server_now.nodes | selectattr('serving') | map(attribute='url') | first }}"
        file_path: "{{ vault_server_audit_file }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_server_login }}"
      when:
        - vault_server_audit_file | length > 0 and not __vault_server_traits.audit_stanzas
        - vault_server_auth | length > 0
        - __vault_server_now.nodes | selectattr('serving') | length > 0
        # Enable the device only if this run has configured every node. A node without the log directory could not become the leader.
        - __vault_server_hosts | map('extract', hostvars) | rejectattr('__vault_server_outdated', 'defined') | length == 0

    - name: Show the state of the cluster
      ansible.builtin.debug:
        msg: >-
          {{ __vault_server_batch | zip(__vault_server_now.nodes | map(attribute='state'))
          | map('join', ' is ') | list }}

- name: Check the mounts after a restart
  ansible.builtin.include_tasks: check_mounts.yml
  when: inventory_hostname == __vault_server_outdated_hosts | first | default('')

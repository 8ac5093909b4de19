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

    - name: Show the state of the cluster
      ansible.builtin.debug:
        msg: >-
          {{ __vault_server_batch | zip(__vault_server_now.nodes | map(attribute='state'))
          | map('join', ' is ') | list }}

- name: Enable the audit device
  ansible.builtin.include_tasks: audit.yml
  run_once: true # noqa: run-once[task]
  when:
    - vault_server_audit_file | length > 0 and not __vault_server_traits.audit_stanzas
    # With `serial`, the last batch does this.
    - __vault_server_unconfigured_hosts | intersect(ansible_play_hosts) | difference(ansible_play_batch) | length == 0

- name: Check the mounts after a restart
  ansible.builtin.include_tasks: check_mounts.yml
  when: inventory_hostname == __vault_server_outdated_hosts | first | default('')

---
- name: Find the pods of the StatefulSet
  custodes.security_dr.vault_pods_info:
    kubernetes: "{{ vault_recovery_kubernetes | combine({'kubeconfig': __vault_recovery_kubeconfig | custodes.security_dr.controller_path or omit}) }}"
    recovery: "{{ __vault_recovery_changes_pods | default(true) }}"
  # This task needs neither the connection options nor the login of its play.
  module_defaults:
    group/custodes.security_dr.vault: {}
  register: __vault_recovery_pods
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    # kubectl would resolve a relative path against the directory of the playbook. KUBECONFIG may also be a list.
    __vault_recovery_kubeconfig: >-
      {{ vault_recovery_kubernetes.kubeconfig | default(lookup('ansible.builtin.env', 'KUBECONFIG') | regex_replace('.*:.*', '')) }}
  when: vault_recovery_kubernetes | length > 0

- name: Show the StatefulSet
  ansible.builtin.debug:
    msg: "{{ __vault_recovery_statefulset }}"
  when: vault_recovery_kubernetes | length > 0

---
- name: Renew the Certificates that do not verify with the new root
  custodes.security_dr.cert_manager_certificate:
    certificates: "{{ ca_rotation_cert_manager }}"
    root: "{{ __ca_rotation_state.new_root }}"
    wait_timeout: "{{ ca_rotation_wait }}"
  module_defaults:
    custodes.security_dr.cert_manager_certificate: "{{ ca_rotation_kubernetes | custodes.security_dr._call('inputs.paths.operator_path') }}"
  when: ca_rotation_cert_manager | length > 0
  register: __ca_rotation_renewal

- name: Run the operator's tasks to load the certificates in the pods
  ansible.builtin.include_tasks: "{{ ca_rotation_reload_pods_tasks | custodes.security_dr._call('inputs.paths.operator_path', 'tasks') }}"
  when:
    - ca_rotation_reload_pods_tasks | length > 0 and not ansible_check_mode
    - __ca_rotation_renewal is changed or __ca_rotation_state.has_old_endpoints

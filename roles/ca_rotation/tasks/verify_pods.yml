---
- name: Check that every ConfigMap still has the new root
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options: "{{ __ca_rotation_configmap_check }}"

# A Certificate may have no endpoint, and its Secret may have been replaced since the renewal.
- name: Verify the cert-manager Certificates with the new root
  custodes.security_dr.cert_manager_certificate:
    certificates: "{{ ca_rotation_cert_manager }}"
    root: "{{ __ca_rotation_state.new_root }}"
    renew: false
  module_defaults:
    custodes.security_dr.cert_manager_certificate: "{{ ca_rotation_kubernetes | custodes.security_dr._call('inputs.paths.operator_path') }}"
  when: ca_rotation_cert_manager | length > 0

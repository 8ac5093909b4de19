---
- name: Check Kubernetes again, now that the old root cannot sign
  ansible.builtin.include_tasks: verify_pods.yml

- name: Remove the old root from the ConfigMaps
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options:
      roots: "{{ __ca_rotation_pod_roots + [__ca_rotation_old_root | combine({'state': 'absent'}), __ca_rotation_new_root] }}"
      endpoint_scan: "{{ __ca_rotation_verified.scan }}"

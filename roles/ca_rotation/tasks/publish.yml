---
- name: Add the roots to the ConfigMaps
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options:
      roots: "{{ __ca_rotation_pod_roots + ([__ca_rotation_old_root] if __ca_rotation.needs_old_root else []) + [__ca_rotation_new_root] }}"

# A resumed run waits too, because it cannot know how long the interrupted run has waited.
- name: Give the pods time to trust the new root
  when:
    - ca_rotation_configmaps | length > 0 and not ansible_check_mode
    - __ca_rotation_configmap_result is changed or __ca_rotation_state.has_old_endpoints
  block:
    - name: Wait until the kubelets have updated the mounted ConfigMaps
      ansible.builtin.wait_for:
        timeout: "{{ __ca_rotation_state.settings.configmap_delay }}"
      when: __ca_rotation_state.settings.configmap_delay > 0

    - name: Run the operator's tasks to load the roots in the pods
      ansible.builtin.include_tasks: "{{ ca_rotation_reload_pods_tasks | custodes.security_dr._call('inputs.paths.operator_path', 'tasks') }}"
      when: ca_rotation_reload_pods_tasks | length > 0

- name: Predict the renewal of the cert-manager Certificates
  ansible.builtin.include_tasks: cert_manager.yml
  when: ansible_check_mode

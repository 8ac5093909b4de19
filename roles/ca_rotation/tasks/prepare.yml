---
- name: List the users of the old root, and prepare the new CAs
  custodes.security_dr._ca_rotation:
    step: plan
  register: __ca_rotation

- name: Publish the roots in Kubernetes
  ansible.builtin.include_tasks: publish.yml
  when: (ca_rotation_configmaps or ca_rotation_cert_manager) and ca_rotation_new and __ca_rotation_state.new_root

---
- name: List the users of the old root, and prepare the new CAs
  custodes.security_dr._call:
    on_controller: pki.rotation.plan
  register: __ca_rotation

- name: Publish the roots in Kubernetes
  ansible.builtin.include_tasks: publish.yml
  # In check mode, the new root may not exist yet.
  when: __ca_rotation_has_pods and ca_rotation_new | length > 0 and __ca_rotation_state.new_root | length > 0

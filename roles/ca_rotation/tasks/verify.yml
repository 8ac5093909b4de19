---
- name: Check the ConfigMaps and the Certificates in Kubernetes
  ansible.builtin.include_tasks: verify_pods.yml
  when: __ca_rotation_has_pods

- name: Check every server, and retire the old root if that is confirmed
  custodes.security_dr._call:
    on_controller: pki.rotation.verify
  register: __ca_rotation_verified

- name: Remove the old root from the ConfigMaps
  ansible.builtin.include_tasks: unpublish.yml
  when: __ca_rotation_verified.is_retired and __ca_rotation_has_pods

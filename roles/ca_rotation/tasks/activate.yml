---
- name: Fail unless every ConfigMap has the new root
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options: "{{ __ca_rotation_configmap_check }}"
  when: ca_rotation_configmaps | length > 0

- name: Test the servers that verify clients, and activate the new CAs
  custodes.security_dr._call:
    on_controller: pki.rotation.sign
  register: __ca_rotation_signed

- name: Let the operator's tasks activate the new root
  ansible.builtin.include_tasks: own_activation.yml
  when: __ca_rotation.has_activate_tasks

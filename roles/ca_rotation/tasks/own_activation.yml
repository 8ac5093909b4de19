---
- name: Run the operator's tasks to sign with the new root
  ansible.builtin.include_tasks: "{{ ca_rotation_activate_tasks | custodes.security_dr._call('inputs.paths.operator_path', 'tasks') }}"

- name: Read the intermediates that these tasks have created
  custodes.security_dr._call:
    on_controller: pki.rotation.plan_update
  register: __ca_rotation

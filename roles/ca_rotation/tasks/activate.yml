---
- name: Fail unless every ConfigMap has the new root
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options: "{{ __ca_rotation_configmap_check }}"
  when: ca_rotation_configmaps | length > 0

- name: Test the servers that verify clients, and activate the new CAs
  custodes.security_dr._ca_rotation:
    step: sign
  register: __ca_rotation_signed

- name: Run the operator's tasks to sign with the new root
  ansible.builtin.include_tasks: "{{ ca_rotation_activate_tasks | custodes.security_dr._operator_path('tasks') }}"
  when: ca_rotation_activate_tasks | length > 0 and not __ca_rotation_state.is_recovery

- name: Issue the test certificates of ca_rotation_probes
  ansible.builtin.include_tasks: probe.yml
  when: ca_rotation_probes | length > 0

- name: Check that the CA signs with the new root
  custodes.security_dr._ca_rotation:
    step: check_signing

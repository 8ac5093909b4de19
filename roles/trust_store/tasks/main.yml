---
- name: Fail if a removed variable is set
  custodes.security_dr._call:
    on_controller: inputs.selection.check_role

- name: Check the services and the ConfigMap
  ansible.builtin.import_tasks: preflight.yml

- name: Update the trust stores
  ansible.builtin.import_tasks: trust.yml

- name: Reload the services
  ansible.builtin.import_tasks: service.yml
  when: (__trust_store_result.reload_pending or __trust_store_result.restart_pending | length > 0) and not ansible_check_mode

- name: Verify the trust stores and the services
  ansible.builtin.import_tasks: verify.yml
  when: not ansible_check_mode

- name: Fail if the trust stores have an open point
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

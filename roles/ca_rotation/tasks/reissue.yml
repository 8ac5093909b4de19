---
- name: Run the operator's tasks to renew the certificates
  ansible.builtin.include_tasks: "{{ ca_rotation_reissue_tasks | custodes.security_dr._call('inputs.paths.operator_path', 'tasks') }}"
  when: ca_rotation_reissue_tasks | length > 0

- name: Restart the services that use the certificates
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: restarted
  loop: "{{ ca_rotation_reissue_services }}"

- name: Wait until the listeners serve their new certificates
  custodes.security_dr._call:
    on_controller: pki.rotation.confirm
  register: __ca_rotation_renewed

- name: Stop before the next batch if clients or servers are rejected
  custodes.security_dr._call:
    on_controller: pki.rotation.check_batch
  delegate_to: localhost
  become: false
  run_once: true

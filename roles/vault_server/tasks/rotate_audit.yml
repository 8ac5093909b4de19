---
- name: Configure logrotate for the audit log
  custodes.security_dr._call:
    on_host: vault.node.role_tasks.rotate_audit_file
    path: "{{ vault_server_audit_file }}"
    user: "{{ vault_server_user }}"
    service: "{{ vault_server_service }}"
  register: __vault_server_rotation

- name: Provide logrotate
  when: not __vault_server_rotation.has_program
  block:
    - name: Install logrotate
      ansible.builtin.package:
        name: logrotate
        state: present
      environment:
        NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.
  rescue:
    - name: Report that nothing rotates the audit log
      custodes.security_dr._call:
        on_controller: terminal.remarks.open_point
        text: >-
          Nothing rotates {{ vault_server_audit_file }}, because logrotate is not installed, and the package manager has failed.
          Vault refuses every request when the disk is full. Install the package logrotate.

---
- name: Reissue the certificates unless the new root already issued them
  when: __ca_rotation_needs_reissue
  block:
    - name: Run the operator's tasks to renew the certificates
      ansible.builtin.include_tasks: "{{ ca_rotation_reissue_tasks }}"
      when: ca_rotation_reissue_tasks | length > 0

    - name: Restart the services that use the certificates
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: restarted
      loop: "{{ ca_rotation_reissue_services }}"

    - name: Record that the certificates were reissued
      ansible.builtin.include_tasks: record_reissue.yml

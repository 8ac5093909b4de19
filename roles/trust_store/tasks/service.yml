---
- name: Load the drop-ins into systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __trust_store_result.restart_pending | length > 0

# This task runs systemctl, because the systemd_service module would start stopped services, and would fail for services that cannot be reloaded.
- name: Reload or restart the running services
  ansible.builtin.command: # noqa: command-instead-of-module
    argv: [systemctl, try-reload-or-restart, "{{ item }}"]
  loop: "{{ trust_store_reload_services }}"
  changed_when: true

# A reload does not change the environment of a process, and Node.js reads its roots only when it starts.
- name: Restart the running services whose environment or bundle changed
  ansible.builtin.command: # noqa: command-instead-of-module
    argv: [systemctl, try-restart, "{{ item }}"]
  loop: "{{ __trust_store_result.restart_pending }}"
  changed_when: true

- name: Remove the markers of pending restarts and reloads
  ansible.builtin.file:
    path: "{{ __trust_store_marker }}{{ item }}"
    state: absent
  loop: "{{ __trust_store_result.restart_pending | map('regex_replace', '^', '.') | list + [''] }}"

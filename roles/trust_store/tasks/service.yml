---
# This task runs systemctl, because the systemd_service module would start stopped services, and would fail for services that cannot be reloaded.
- name: Reload or restart the running services
  ansible.builtin.command: # noqa: command-instead-of-module
    argv: [systemctl, try-reload-or-restart, "{{ item }}"]
  loop: "{{ trust_store_reload_services }}"
  changed_when: true

- name: Remove the pending-reload marker
  ansible.builtin.file:
    path: "{{ __trust_store_marker }}"
    state: absent

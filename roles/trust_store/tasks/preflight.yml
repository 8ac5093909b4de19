---
# Check the services first. Otherwise, an unknown service would make the role fail after it has changed the trust store,
# and again on every later run.
- name: Check that the services exist
  ansible.builtin.command:
    argv: [systemctl, show, --property=LoadState, --value, "{{ item }}"]
  loop: "{{ trust_store_reload_services }}"
  changed_when: false
  check_mode: false
  register: __trust_store_unit
  failed_when: __trust_store_unit.rc != 0 or __trust_store_unit.stdout != 'loaded'

- name: Check the ConfigMaps before a host is changed
  ansible.builtin.include_tasks: configmap.yml
  vars:
    __trust_store_dry_run: true
  when: trust_store_configmap | length > 0 and not ansible_check_mode

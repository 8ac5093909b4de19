---
# Check the services first. Otherwise, an unknown service would make the role fail after it has changed the trust store,
# and again on every later run.
- name: Check that the services exist
  custodes.security_dr._call:
    on_host: services.unit_tasks.require_loaded
    names: "{{ trust_store_reload_services }}"
  when: trust_store_reload_services | length > 0

- name: Check the ConfigMaps before a host is changed
  ansible.builtin.include_tasks: configmap.yml
  vars:
    __trust_store_dry_run: true
  when: trust_store_configmap | length > 0 and not ansible_check_mode

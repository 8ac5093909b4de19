---
- name: Check that no changes are pending
  custodes.security_dr.trust_store:
    roots: "{{ trust_store_roots }}"
    system: "{{ trust_store_system }}"
    java_keystores: "{{ trust_store_java_keystores }}"
    keytool: "{{ trust_store_keytool }}"
    bundles: "{{ trust_store_bundles }}"
    environment_services: "{{ trust_store_environment_services }}"
    registries: "{{ trust_store_registries }}"
  check_mode: true
  register: __trust_store_pending_changes
  failed_when: __trust_store_pending_changes is failed or __trust_store_pending_changes is changed

- name: Check that no service has failed
  ansible.builtin.command: # noqa: command-instead-of-module
    argv: [systemctl, is-failed, "{{ item }}"]
  loop: "{{ __trust_store_services }}"
  changed_when: false
  register: __trust_store_unit
  failed_when: __trust_store_unit.stdout == 'failed'

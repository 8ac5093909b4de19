---
# The module rejects certificates that are not roots. It also refuses to remove unlisted certificates, and to remove roots that servers
# still need.
- name: Add or remove each root according to its state
  custodes.security_dr.trust_store:
    roots: "{{ trust_store_roots }}"
    system: "{{ trust_store_system }}"
    java_keystores: "{{ trust_store_java_keystores }}"
    keytool: "{{ trust_store_keytool }}"
    bundles: "{{ trust_store_bundles }}"
    environment_services: "{{ trust_store_environment_services }}"
    registries: "{{ trust_store_registries }}"
    endpoint_scan: "{{ trust_store_endpoint_scan }}"
    endpoint_scan_max_age: "{{ trust_store_endpoint_scan_max_age }}"
    reload_marker: "{{ __trust_store_marker if __trust_store_services | length > 0 else omit }}"
  register: __trust_store_result

- name: Update the ConfigMaps
  ansible.builtin.include_tasks: configmap.yml
  vars:
    __trust_store_dry_run: false
  when: trust_store_configmap | length > 0

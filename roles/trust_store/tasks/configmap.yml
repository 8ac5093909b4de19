---
# Input: __trust_store_dry_run. The task reads every ConfigMap back after a change.
- name: Publish the roots to Kubernetes{{ ' (dry run)' if __trust_store_dry_run else '' }}
  custodes.security_dr._call:
    on_host: pki.configmap_tasks.publish_roots
    roots: "{{ trust_store_roots }}"
    endpoint_scan: "{{ trust_store_endpoint_scan }}"
    endpoint_scan_max_age: "{{ trust_store_endpoint_scan_max_age }}"
    arguments: "{{ trust_store_kubernetes | combine(trust_store_configmap) | custodes.security_dr._call('inputs.paths.operator_path') }}"
  check_mode: "{{ __trust_store_dry_run or ansible_check_mode }}"
  register: __trust_store_published
  changed_when: __trust_store_published is changed and not __trust_store_dry_run
  delegate_to: localhost
  become: false
  run_once: true

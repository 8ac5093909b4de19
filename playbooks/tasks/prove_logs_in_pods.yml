---
- name: Log a marker line on each node, and search for it in every backend
  custodes.security_dr._call:
    on_controller: logs.pods.prove
    namespace: "{{ fluent_bit_kubernetes | string }}"
    nodes: "{{ log_pipeline_nodes | default('') }}"
    wait: "{{ log_pipeline_wait | default(30) }}"
  become: false

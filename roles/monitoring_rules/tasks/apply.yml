---
# This file is separate because only this task needs the kubernetes.core collection.
- name: Apply or remove the PrometheusRule
  kubernetes.core.k8s:
    definition: "{{ __monitoring_rules_manifest }}"
    state: "{{ monitoring_rules_state }}"

---
# This file is separate because only this task needs the kubernetes.core collection.
- name: Apply or remove the PrometheusRule
  kubernetes.core.k8s:
    definition: "{{ __monitoring_rules_manifest }}"
    # Like kubectl apply, remove the labels that an earlier run added.
    apply: true
    state: "{{ monitoring_rules_state }}"
  # The previous object may contain secrets.
  diff: false

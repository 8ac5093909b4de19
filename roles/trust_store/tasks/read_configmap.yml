---
# This file is separate because only the tasks for the ConfigMap need the kubernetes.core collection.
- name: Read the ConfigMap from Kubernetes
  kubernetes.core.k8s_info:
    api_version: v1
    kind: ConfigMap
    name: "{{ trust_store_configmap.name }}"
    namespace: "{{ __trust_store_namespace }}"
  delegate_to: localhost
  become: false
  run_once: true
  register: __trust_store_configmap_info

---
# If there are no roots, the task sets the role's key in the ConfigMap to an empty string. The ConfigMap is kept, because it may have other keys.
- name: Apply the ConfigMap
  kubernetes.core.k8s:
    definition:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: "{{ trust_store_configmap.name }}"
        namespace: "{{ __trust_store_namespace }}"
      data: "{{ {__trust_store_key: __trust_store_result.bundle} }}"
    state: present
  delegate_to: localhost
  become: false
  run_once: true

---
# This file is separate because only these tasks need the kubernetes.core collection.
- name: Apply the ConfigMap
  kubernetes.core.k8s:
    src: "{{ __fluent_bit_manifest }}"
  delegate_to: localhost
  become: false
  run_once: true
  # In check mode, the manifest may not exist.
  when: fluent_bit_state == 'present' and not ansible_check_mode

- name: Remove the ConfigMap
  kubernetes.core.k8s:
    api_version: v1
    kind: ConfigMap
    name: fluent-bit-config
    namespace: logging
    state: absent
  delegate_to: localhost
  become: false
  run_once: true
  when: fluent_bit_state == 'absent'

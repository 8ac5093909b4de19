---
# This file is separate because only these tasks need the kubernetes.core collection.
- name: Apply the ConfigMap
  kubernetes.core.k8s:
    # In check mode, the file is missing or outdated.
    definition: "{{ __fluent_bit_rendered.config_map | from_yaml }}"
    # Like kubectl apply, remove the keys that an earlier run added.
    apply: true
  # The previous object may contain secrets.
  diff: false
  delegate_to: localhost
  become: false
  run_once: true
  when: fluent_bit_state == 'present'

- name: Remove the ConfigMap
  kubernetes.core.k8s:
    api_version: v1
    kind: ConfigMap
    name: fluent-bit-config
    namespace: logging
    state: absent
  # The previous object may contain secrets.
  diff: false
  delegate_to: localhost
  become: false
  run_once: true
  when: fluent_bit_state == 'absent'

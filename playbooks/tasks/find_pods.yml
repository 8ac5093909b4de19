---
# Sets __vault_pod_route to the options that lead the connection __find_pods_vault to a pod, if the user has selected pods.

- name: Find a pod if Vault runs in Kubernetes
  ansible.builtin.set_fact:
    __vault_pod_route: >-
      {{ __find_pods_vault | custodes.security_dr._call('inputs.pods.pod_route', vault_recovery_kubernetes
      | default({}), vault_kubernetes | default('')) }}
  when: vault_kubernetes | default('') is truthy or vault_recovery_kubernetes | default({}) is truthy

---
# Writes the manifest of __vault_cronjob, which is a CronJob of protection/work.py. This runs on the controller.
- name: Write the CronJob
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_snapshot
    tasks_from: kubernetes.yml
  vars:
    vault_rpo: "{{ __vault_cronjob.variables.vault_rpo }}"
    vault_product: "{{ __vault_cronjob.variables.vault_product }}"
    vault_snapshot_vault: "{{ __vault_cronjob.variables.vault_snapshot_vault }}"
    vault_snapshot_destinations: "{{ __vault_cronjob.variables.vault_snapshot_destinations }}"
    vault_snapshot_heartbeat: "{{ __vault_cronjob.variables.vault_snapshot_heartbeat }}"
    vault_snapshot_recovery_role: "{{ __vault_cronjob.variables.vault_snapshot_recovery_role }}"
    vault_snapshot_kubernetes_image: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_image | default('') }}"
    vault_snapshot_kubernetes_manifest: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_manifest }}"
    vault_snapshot_kubernetes_namespace: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_namespace }}"
    vault_snapshot_kubernetes_secret: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_secret }}"
    vault_snapshot_kubernetes_python_image: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_python_image | default('') }}"
    vault_snapshot_kubernetes_pull_policy: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_pull_policy | default('') }}"
    vault_snapshot_kubernetes_pull_secrets: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_pull_secrets | default([]) }}"
    vault_snapshot_kubernetes_service_account: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_service_account | default('') }}"
    vault_snapshot_kubernetes_resources: "{{ __vault_cronjob.variables.vault_snapshot_kubernetes_resources | default({}) }}"

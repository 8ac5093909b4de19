---
# The part of protect_vault for a cluster in Kubernetes. These tasks run on the controller.
- name: Write the CronJob
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_snapshot
    tasks_from: kubernetes.yml
  vars:
    vault_rpo: "{{ __vault_protect_prepared.cronjob.variables.vault_rpo }}"
    vault_product: "{{ __vault_protect_prepared.cronjob.variables.vault_product }}"
    vault_snapshot_vault: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_vault }}"
    vault_snapshot_destinations: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_destinations }}"
    vault_snapshot_heartbeat: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_heartbeat }}"
    vault_snapshot_recovery_role: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_recovery_role }}"
    vault_snapshot_kubernetes_image: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_kubernetes_image }}"
    vault_snapshot_kubernetes_manifest: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_kubernetes_manifest }}"
    vault_snapshot_kubernetes_namespace: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_kubernetes_namespace }}"
    vault_snapshot_kubernetes_secret: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_kubernetes_secret }}"

- name: Write the Secret of the CronJob
  custodes.security_dr.safe_file:
    path: "{{ __vault_protect_prepared.cronjob.secret_file | custodes.security_dr.controller_path }}"
    content: "{{ __vault_protect_prepared.cronjob.secret | b64encode }}"
    mode: "0600"
  no_log: true
  diff: false

# The CronJob runs only after you apply it, but the proof and the kit need a snapshot now.
- name: Take the first snapshot from the controller
  when: __vault_protect_prepared.needs_snapshot and not ansible_check_mode
  block:
    - name: Create a temporary directory for the state of the backup
      ansible.builtin.tempfile:
        state: directory
        prefix: custodes-
      register: __vault_protect_state

    - name: Take a snapshot, and store it
      custodes.security_dr.vault_snapshot_backup:
        stores: "{{ __vault_protect_prepared.controller.stores }}"
        state_directory: "{{ __vault_protect_state.path }}"
        recovery_role: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_recovery_role | default(omit, true) }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_protect_prepared.controller.connection }}"
  always:
    - name: Remove the temporary directory of the backup
      ansible.builtin.file:
        path: "{{ __vault_protect_state.path }}"
        state: absent

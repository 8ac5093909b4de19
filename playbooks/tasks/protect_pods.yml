---
# The part of protect_vault for a cluster in Kubernetes. These tasks run on the controller.
- name: Write the CronJob
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_snapshot
    tasks_from: kubernetes.yml

- name: Write the Secret of the CronJob
  custodes.security_dr.safe_file:
    path: "{{ __vault_protect_cronjob.secret_file | custodes.security_dr.controller_path }}"
    content: "{{ __vault_protect_cronjob.secret | b64encode }}"
    mode: "0600"
  no_log: true
  diff: false

# The CronJob runs only after you apply it, but the proof and the kit need a snapshot now.
- name: Take the first snapshot from the controller
  when: __vault_protect_plan.needs_snapshot and not ansible_check_mode
  block:
    - name: Create a temporary directory for the state of the backup
      ansible.builtin.tempfile:
        state: directory
        prefix: custodes-
      register: __vault_protect_state

    - name: Take a snapshot, and store it
      custodes.security_dr.vault_snapshot_backup:
        stores: "{{ __vault_protect_plan.stores }}"
        state_directory: "{{ __vault_protect_state.path }}"
        recovery_role: "{{ vault_snapshot_recovery_role | default(omit, true) }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_protect_plan.connection }}"
  always:
    - name: Remove the temporary directory of the backup
      ansible.builtin.file:
        path: "{{ __vault_protect_state.path }}"
        state: absent

---
# The part of protect_vault for a cluster in Kubernetes. These tasks run on the controller.
- name: Write the CronJob, and apply and test it if that is confirmed
  custodes.security_dr._call:
    on_controller: protection.cronjob.deploy
  register: __vault_protect_cronjob

# The CronJob runs only after you apply it, but the proof and the kit need a snapshot now.
- name: Take the first snapshot from the controller
  when: __vault_protect_prepared.needs_snapshot and not __vault_protect_prepared.cronjob.applies and not ansible_check_mode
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
        recovery_role: "{{ __vault_protect_prepared.cronjob.settings.recovery_role | default(omit, true) }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_protect_prepared.controller.connection }}"
  always:
    - name: Remove the temporary directory of the backup
      ansible.builtin.file:
        path: "{{ __vault_protect_state.path }}"
        state: absent

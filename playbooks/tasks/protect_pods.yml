---
# The part of protect_vault for a cluster in Kubernetes. These tasks run on the controller.
- name: Write the manifest of the CronJob
  ansible.builtin.import_tasks: write_cronjob.yml
  vars:
    __vault_cronjob: "{{ __vault_protect_prepared.cronjob }}"

- name: Remove the file with the Secret that an earlier run has written
  ansible.builtin.file:
    path: "{{ __vault_protect_prepared.cronjob.secret_file | custodes.security_dr.controller_path }}"
    state: absent
  when: __vault_protect_prepared.cronjob.applies

- name: Apply the CronJob, run one Job, and read its snapshot back
  custodes.security_dr._vault_cronjob:
  when:
    - __vault_protect_prepared.cronjob.applies
    - not (ansible_check_mode and __vault_snapshot_manifest is changed)

- name: Write the Secret of the CronJob
  custodes.security_dr.safe_file:
    path: "{{ __vault_protect_prepared.cronjob.secret_file | custodes.security_dr.controller_path }}"
    content: "{{ __vault_protect_prepared.cronjob.secret | b64encode }}"
    mode: "0600"
  no_log: true
  diff: false
  when: not __vault_protect_prepared.cronjob.applies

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
        recovery_role: "{{ __vault_protect_prepared.cronjob.variables.vault_snapshot_recovery_role | default(omit, true) }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_protect_prepared.controller.connection }}"
  always:
    - name: Remove the temporary directory of the backup
      ansible.builtin.file:
        path: "{{ __vault_protect_state.path }}"
        state: absent

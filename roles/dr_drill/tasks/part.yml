---
# Each drill part has a task file, such as logs.yml, which either records a result with the drill_part module or fails with a
# message. Afterward, fault.yml and cleanup_<part>.yml roll back the changes. Both of these files are safe to run twice.
- name: Check whether a real alert is firing
  custodes.security_dr.alertmanager_alert_info:
    urls: "{{ dr_drill_alertmanagers }}"
    labels: "{{ dr_drill_abort_labels }}"
    ignore: "{{ dr_drill_abort_ignore }}"
    # Wait until the alerts caused by this drill's faults have resolved. An alert that keeps firing is real.
    absent: true
    wait: "{{ dr_drill_alert_resolve_wait if __dr_drill_injected | default(false) else 0 }}"
    ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default(omit) }}"
    url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
    url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
  register: __dr_drill_firing
  failed_when: false
  when: dr_drill_alertmanagers | length > 0

- name: Start the drill part, unless the maintenance window has ended or a real alert is firing
  custodes.security_dr.drill_part:
    directory: "{{ __dr_drill_directory }}"
    name: "{{ dr_drill_part }}"
    state: started
    title: "{{ __dr_drill_part_details[dr_drill_part].title }}"
    objective:
      description: "{{ __dr_drill_part_details[dr_drill_part].description }}"
      maximum: "{{ __dr_drill_part_details[dr_drill_part].maximum }}"
    window_end: "{{ dr_drill_window.end if __dr_drill_affects_production else omit }}"
    firing: "{{ __dr_drill_firing }}"
  register: __dr_drill_part_start

- name: Run the drill part, roll back its changes, and record its result
  module_defaults:
    custodes.security_dr.drill_part:
      directory: "{{ __dr_drill_directory }}"
      name: "{{ dr_drill_part }}"
  block:
    - name: Run the tasks of this drill part
      ansible.builtin.include_tasks: "{{ dr_drill_part }}.yml"
      when: __dr_drill_part_start.should_run
  rescue:
    - name: Record the reason for the failure
      custodes.security_dr.drill_part:
        failed_task: "{{ ansible_failed_result }}"
  always:
    - name: Roll back the fault of this drill part
      ansible.builtin.include_tasks: fault.yml
      vars:
        __dr_drill_state: rolled_back
        __dr_drill_is_cleanup: true
      when: __dr_drill_faults[dr_drill_part] is defined and not __dr_drill_rehearsal and __dr_drill_part_start.should_run

    - name: Clean up after the drill part
      ansible.builtin.include_tasks: "cleanup_{{ dr_drill_part }}.yml"
      when:
        - dr_drill_part in ['vault', 'alerting', 'host_detection']
        - not __dr_drill_rehearsal and __dr_drill_part_start.should_run
        # If the DR cluster failed the preflight checks, its data does not belong to the drill and must be kept.
        - dr_drill_part != 'vault' or __dr_drill_state_file_written is defined

    # Unlock the cluster only after its data is deleted. Otherwise, another controller could start a drill too early.
    # That drill could find production secrets on the cluster, or lose its own data to this cleanup.
    - name: Unlock the DR cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: unlock
      vars:
        __vault_recovery_keeps_lock: false
      when: dr_drill_part == 'vault' and __vault_recovery_lock is defined

    - name: Record the verdict of this drill part
      custodes.security_dr.drill_part:
        state: finished
        result:
          owner: "{{ dr_drill_finding_owner }}"
          due_days: "{{ dr_drill_finding_days }}"
        stop_on_failure: "{{ dr_drill_stop_on_failure }}"
      register: __dr_drill_part_finish

    - name: Show the verdict of this drill part
      ansible.builtin.debug:
        msg: "{{ __dr_drill_part_finish.summary }}"

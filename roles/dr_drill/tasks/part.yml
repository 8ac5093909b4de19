---
# plugins/module_utils/drill/procedure.py has the steps of each part. A step names its task file: step.yml runs on the
# controller, and the other files touch a host and pass the outcome to run_step. The play of the failover has the hosts of both sites after
# localhost, so each task runs once.
- name: Run the drill part, roll back its changes, and record its result
  block:
    - name: Start the drill part, unless the maintenance window has ended or a real alert is firing
      custodes.security_dr._call:
        on_controller: drill.parts.start
        part: "{{ dr_drill_part }}"
      run_once: true # noqa: run-once[task]
      register: __dr_drill_next

    - name: Run the steps of the drill part
      ansible.builtin.include_tasks: "{{ __dr_drill_step.tasks }}.yml"
      loop: "{{ __dr_drill_next.steps }}"
      loop_control: &steps
        loop_var: __dr_drill_step
        label: "{{ __dr_drill_step.name }}"

  rescue:
    - name: Record the reason for the failure
      custodes.security_dr._call:
        on_controller: drill.parts.record_failure
        directory: "{{ __dr_drill_directory }}"
        failed_task: "{{ ansible_failed_result }}"
      run_once: true # noqa: run-once[task]
      register: __dr_drill_last_failure

  always:
    - name: Decide how to clean up after the drill part
      custodes.security_dr._call:
        on_controller: drill.parts.plan_cleanup
        part: "{{ dr_drill_part }}"
      run_once: true # noqa: run-once[task]
      register: __dr_drill_next

    - name: Clean up after the drill part
      ansible.builtin.include_tasks: "{{ __dr_drill_step.tasks }}.yml"
      loop: "{{ __dr_drill_next.steps }}"
      loop_control: *steps

    - name: Record the verdict of this drill part
      custodes.security_dr._call:
        on_controller: drill.parts.finish
        directory: "{{ __dr_drill_directory }}"
        part: "{{ dr_drill_part }}"
        finding_owner: "{{ dr_drill_finding_owner }}"
        finding_days: "{{ dr_drill_finding_days }}"
        stop_on_failure: "{{ dr_drill_stop_on_failure }}"
      run_once: true # noqa: run-once[task]
      register: __dr_drill_part_finish

    - name: Keep the verdict for the end of the drill
      ansible.builtin.set_fact:
        __dr_drill_summaries: "{{ __dr_drill_summaries | default({}) | combine({dr_drill_part: __dr_drill_part_finish.summary}) }}"
      run_once: true # noqa: run-once[task]

    - name: Show the verdict of this drill part
      ansible.builtin.debug:
        msg: "{{ __dr_drill_part_finish.summary }}"
      run_once: true # noqa: run-once[task]

---
# Schedule a weekly drill rehearsal with a systemd timer on the controller.
#
#   ansible-playbook -i inventory custodes.security_dr.schedule_dr_drill -e @schedule.yml
#
# Its variables are in docs/reference/playbook-variables.md#schedule_dr_drill.
#
# If a rehearsal fails, the systemd unit custodes-drill-rehearsal.service fails. The DrillOverdue alert fires when a real drill is due.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: schedule_dr_drill
        optional: true
        any_host_in: ["{{ dr_drill_schedule_hosts | default('dr_drill_controller') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Schedule the weekly rehearsal
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ dr_drill_schedule_hosts | default(hostvars['localhost'].dr_drill_schedule_hosts) | default('dr_drill_controller')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  tasks:
    - name: Install the rehearsal timer
      ansible.builtin.import_role:
        name: custodes.security_dr.dr_drill
        tasks_from: schedule
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

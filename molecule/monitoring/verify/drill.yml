---
- name: Test a drill's fault and its automatic rollback timer
  hosts: watchdog
  become: true
  gather_facts: false
  tasks:
    - name: Create a service for the fault
      ansible.builtin.raw: |
        printf '[Service]\nExecStart=/bin/sleep infinity\n' > /etc/systemd/system/drilled.service
        systemctl daemon-reload && systemctl start drilled.service
      changed_when: true

    - name: Check that the fault can be injected
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: drilled
        systemd_unit: drilled.service
      check_mode: true
      register: __check_mode_result

    - name: Stop the service, and wait for the rollback timer
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: drilled
        systemd_unit: drilled.service
        rollback_after: 20
      register: __injected

    - name: Check that the service is stopped
      ansible.builtin.raw: systemctl is-active drilled.service
      register: __stopped
      changed_when: false
      failed_when: __stopped.stdout | trim != 'inactive'

    - name: Wait until the rollback timer has started the service again
      ansible.builtin.raw: |
        for attempt in $(seq 90); do
          if systemctl --quiet is-active drilled.service; then exit 0; fi
          sleep 1
        done
        exit 1
      changed_when: false

    - name: Roll back the fault after the rollback timer has run
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: drilled
        systemd_unit: drilled.service
        state: rolled_back
      register: __late_rollback

    - name: Inject the fault again
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: drilled
        systemd_unit: drilled.service

    - name: Resolve the fault before the automatic rollback
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: drilled
        systemd_unit: drilled.service
        state: rolled_back
      register: __early_rollback

    - name: List the rollback timers that are left
      ansible.builtin.raw: systemctl list-timers --all --no-legend 'custodes-drill-*'
      register: __timers
      changed_when: false

    - name: Check that a fault on an unknown service is refused
      custodes.security_dr._call:
        on_host: drill.faults.fault_tasks.ensure_fault
        name: nothing
        systemd_unit: nothing-of-that-name.service
      register: __unknown_service
      failed_when: __unknown_service.error_type | default('') != 'DrillError'

    - name: Check the results of the faults
      ansible.builtin.assert:
        that:
          - __check_mode_result is changed
          - __injected is changed and __injected.fault.confirmed_at is not none
          - __late_rollback.fault.rolled_back_by == 'timer'
          - __early_rollback.fault.rolled_back_by == 'drill'
          - __timers.stdout | length == 0
          - "'Nothing was injected' in __unknown_service.msg"

- name: Install the timer of the rehearsal
  ansible.builtin.import_playbook: ../../../playbooks/schedule_dr_drill.yml
  vars:
    dr_drill_schedule_hosts: watchdog
    dr_drill_schedule_command: [/bin/echo, "a rehearsal of 100% and $HOME, with spaces"]

- name: Test the service of the rehearsal
  hosts: watchdog
  become: true
  gather_facts: false
  tasks:
    - name: Run the rehearsal now
      ansible.builtin.raw: systemctl start custodes-drill-rehearsal.service
      changed_when: true

    - name: Check that the command's arguments were not changed
      ansible.builtin.raw: journalctl --unit=custodes-drill-rehearsal.service --output=cat --no-pager
      register: __journal
      changed_when: false
      failed_when: "'a rehearsal of 100% and $HOME, with spaces -e dr_drill_mode=rehearsal' not in __journal.stdout"

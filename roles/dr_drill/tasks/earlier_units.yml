---
# Without these tasks, an upgraded controller would run each rehearsal twice. A rehearsal that is running can finish.
- name: Check whether the earlier timer is installed
  ansible.builtin.stat:
    path: /etc/systemd/system/dr-drill-rehearsal.timer
  register: __dr_drill_earlier_timer

- name: Stop and disable the earlier timer
  ansible.builtin.systemd_service:
    name: dr-drill-rehearsal.timer
    state: stopped
    enabled: false
  when: __dr_drill_earlier_timer.stat.exists

- name: Remove the earlier service and timer
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "/etc/systemd/system/{{ item }}"
    state: absent
  loop: [dr-drill-rehearsal.service, dr-drill-rehearsal.timer]
  register: __dr_drill_earlier_units

- name: Make systemd forget the earlier units
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __dr_drill_earlier_units is changed  # noqa: no-handler

- name: Clear a failure of the earlier service, which no later run would clear
  ansible.builtin.command:
    argv: [systemctl, reset-failed, dr-drill-rehearsal.service]
  register: __dr_drill_earlier_failure
  changed_when: __dr_drill_earlier_failure.rc == 0
  # The command fails if the service has not failed, because systemd then no longer knows the unit.
  failed_when: false
  when: __dr_drill_earlier_units is changed  # noqa: no-handler

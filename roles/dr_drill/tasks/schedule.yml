---
# The playbook schedule_dr_drill.yml runs these tasks.
- name: Stop at a removed variable
  custodes.security_dr._call:
    on_controller: inputs.selection.check_role

- name: Check that the rehearsal command is set
  ansible.builtin.assert:
    that: dr_drill_schedule_command | length > 0
    fail_msg: >-
      Set dr_drill_schedule_command to the rehearsal command, as a list of arguments with absolute paths, such as [/opt/dr/bin/ansible-playbook, -i,
      /opt/dr/inventory, custodes.security_dr.dr_drill, -e, "@/opt/dr/drill.yml", --vault-password-file, /etc/dr/vault-password].
    quiet: true

- name: Fail if the rehearsal command contains a secret
  ansible.builtin.fail:
    msg: >-
      Cannot schedule the rehearsal: dr_drill_schedule_command contains a secret, and every user could read it in the systemd unit. Nothing was
      changed. Move the secret to a file that only {{ dr_drill_schedule_user }} can read, and pass that file with -e @FILE.
  when: "{'command': dr_drill_schedule_command} | custodes.security_dr._call('inputs.secrets.inline_secrets') | length > 0"

- name: Create the systemd service and timer for the rehearsal
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "/etc/systemd/system/{{ item }}"
    content: "{{ lookup('ansible.builtin.template', item) | b64encode }}"
    uid: 0
    gid: 0
    mode: "0644"
  loop: [custodes-drill-rehearsal.service, custodes-drill-rehearsal.timer]
  # The service contains your command.
  diff: false
  register: __dr_drill_units

- name: Start and enable the timer
  ansible.builtin.systemd_service:
    name: custodes-drill-rehearsal.timer
    daemon_reload: "{{ __dr_drill_units is changed }}"
    # A restart is needed for a new schedule to take effect.
    state: "{{ 'restarted' if __dr_drill_units is changed else 'started' }}"
    enabled: true
  when: not (ansible_check_mode and __dr_drill_units is changed)

- name: Verify the service and the timer with systemd-analyze
  ansible.builtin.command:
    argv: [systemd-analyze, verify, /etc/systemd/system/custodes-drill-rehearsal.service, /etc/systemd/system/custodes-drill-rehearsal.timer]
  changed_when: false
  when: not ansible_check_mode

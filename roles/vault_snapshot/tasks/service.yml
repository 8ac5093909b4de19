---
- name: Write the agent's systemd units
  ansible.builtin.template:
    src: custodes-snapshot.{{ item }}
    dest: /etc/systemd/system/{{ __vault_snapshot_unit }}.{{ item }}
    owner: root
    group: root
    mode: "0644"
    validate: systemd-analyze verify %s
  loop: [service, timer]
  # An operator may have added a secret to the previous unit.
  diff: false
  register: __vault_snapshot_units

- name: Enable and start the timer
  ansible.builtin.systemd_service:
    name: "{{ __vault_snapshot_unit }}.timer"
    state: "{{ 'restarted' if __vault_snapshot_units is changed else 'started' }}"
    enabled: true
    daemon_reload: "{{ __vault_snapshot_units is changed }}"
  when: not (ansible_check_mode and __vault_snapshot_units is changed)

- name: Remove the units of an earlier release
  ansible.builtin.import_tasks: earlier_units.yml

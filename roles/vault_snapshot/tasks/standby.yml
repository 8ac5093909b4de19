---
# Both sites get these units, because each can be the standby. The site record decides in each run.
- name: Create the directory for the staged snapshots
  custodes.security_dr.safe_directory:
    path: "{{ __vault_snapshot_stage_directory }}"
    owner: "{{ __vault_snapshot_user }}"
    group: "{{ __vault_snapshot_user }}"
    mode: "0700"

- name: Write the standby's systemd units
  ansible.builtin.template:
    src: "{{ item }}"
    dest: /etc/systemd/system/{{ __vault_snapshot_standby_unit }}{{ item | splitext | last }}
    owner: root
    group: root
    mode: "0644"
    validate: systemd-analyze verify %s
  loop: [custodes-snapshot.service, custodes-standby.timer]
  vars:
    __vault_snapshot_is_standby_unit: true
  diff: false
  register: __vault_snapshot_standby_units

- name: Enable and start the standby's timer
  ansible.builtin.systemd_service:
    name: "{{ __vault_snapshot_standby_unit }}.timer"
    state: "{{ 'restarted' if __vault_snapshot_standby_units is changed else 'started' }}"
    enabled: true
    daemon_reload: "{{ __vault_snapshot_standby_units is changed }}"
  when: not (ansible_check_mode and __vault_snapshot_standby_units is changed)

# Without a new snapshot, a run only lists the stores.
- name: Verify that the standby has the data
  when: vault_snapshot_verify | bool and not ansible_check_mode
  block:
    - name: Stage the newest snapshot, or compare the node with the leader
      ansible.builtin.systemd_service:
        name: "{{ __vault_snapshot_standby_unit }}.service"
        state: started
      register: __vault_snapshot_standby_start
      changed_when: false
  rescue:
    - name: Report the failed run of the standby
      ansible.builtin.include_tasks: failure.yml
      vars:
        __vault_snapshot_failed_unit: "{{ __vault_snapshot_standby_unit }}"
        __vault_snapshot_failure: "{{ __vault_snapshot_standby_start.msg }}"

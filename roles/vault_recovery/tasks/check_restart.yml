---
# The check uses the same connection and privileges as the stop command, but does not run that command. Only the
# requirements of `systemctl stop UNIT` are known. With polkit, a user other than root may be allowed to stop the unit.
- name: Check that the stop command can work on every node
  custodes.security_dr.hidden_command:
    command: |
      unit={{ __vault_recovery_stop_unit | quote }}
      [ -n "$unit" ] || exit 0
      state=$(systemctl show --property=LoadState -- "$unit") || exit
      [ "$state" != LoadState=not-found ] || { echo "systemd has no unit $unit."; exit 1; }
      [ "$(id -u)" = 0 ] || command -v pkcheck >/dev/null || { echo "The user $(id -un) is not root."; exit 1; }
  vars:
    __vault_recovery_stop_unit: >-
      {{ hostvars[item].vault_recovery_stop_command | default(vault_recovery_stop_command) | trim | regex_findall('^systemctl stop (\w[\w@.-]*)$') | join }}
  delegate_to: "{{ item }}"
  connection: ssh
  become: true
  loop: "{{ __vault_recovery_node_hosts }}"
  check_mode: false
  changed_when: false
  register: __vault_recovery_stop_checks
  ignore_unreachable: true
  ignore_errors: true

- name: Fail if the playbook cannot restart a node
  ansible.builtin.fail:
    msg: >-
      Cannot recover this cluster: the nodes must restart after the restore, but the check of the stop command failed.
      {{ __vault_recovery_unstoppable | map(attribute='item') | zip(__vault_recovery_unstoppable | map(attribute='msg')) | map('join', ': ') | join(' ') }}
      Give Ansible root access to these hosts, or correct vault_recovery_stop_command and vault_recovery_start_command. To restart the
      nodes yourself, list them in vault_recovery_nodes and use an inventory without them.
  vars:
    __vault_recovery_unstoppable: "{{ __vault_recovery_stop_checks.results | selectattr('msg', 'defined') }}"
  when: __vault_recovery_unstoppable | length > 0

---
- name: Check whether Prometheus is installed
  ansible.builtin.stat:
    path: /usr/bin/prometheus
    get_checksum: false
  register: __monitoring_rules_program

- name: Create the directory for a temporary drop-in
  ansible.builtin.file:
    path: "{{ __monitoring_rules_hold_file | dirname }}"
    state: directory
    mode: "0755"
  when: not __monitoring_rules_program.stat.exists and not ansible_check_mode

# Debian starts Prometheus with the package's targets. After the role has removed them, their last samples would fire alerts.
# The condition holds again as soon as this file is removed.
- name: Keep the package from starting Prometheus
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    content: "{{ __monitoring_rules_hold | b64encode }}"
    path: "{{ __monitoring_rules_hold_file }}"
    mode: "0644"
  diff: false
  vars:
    __monitoring_rules_hold: |
      [Unit]
      ConditionPathExists=!{{ __monitoring_rules_hold_file }}
  when: not __monitoring_rules_program.stat.exists and not ansible_check_mode

- name: Install the Prometheus package
  ansible.builtin.package:
    name: "{{ __monitoring_rules_package }}"
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.

- name: Allow Prometheus to start
  ansible.builtin.file:
    path: "{{ __monitoring_rules_hold_file }}"
    state: absent

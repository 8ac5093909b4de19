---
# Read the generated login from the hosts of the servers that the roles install, also from those outside of --limit.
# The lookups of plugin_utils/monitoring/login.py use the result. For a team's own servers, no host is read.

# A role knows from its variables what it installs. A job asks the servers, without become and only from the hosts of its play.
- name: Check whether the monitoring demands a login
  custodes.security_dr._call:
    on_controller: monitoring.assessment.probe_login
  when: ansible_role_name is not defined
  run_once: false
  register: __monitoring_login_probe

- name: Read the login of the monitoring
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.observe
    arguments: >-
      {{ lookup('custodes.security_dr._call', 'monitoring.login.describe_host', __monitoring_login_host.name,
      __monitoring_login_kind | default(''), __monitoring_login_reads_clients | default(false)) }}
  delegate_to: "{{ __monitoring_login_host.name | default(inventory_hostname) }}"
  become: true
  loop: >-
    {{ lookup('custodes.security_dr._call', 'monitoring.login.list_hosts',
    __monitoring_login_kind | default(''), __monitoring_login_reads_clients | default(false)) }}
  loop_control:
    loop_var: __monitoring_login_host
  no_log: true
  # One host is enough for the password. The task that needs a lost host names it.
  ignore_unreachable: true
  ignore_errors: true
  register: __monitoring_login_hosts

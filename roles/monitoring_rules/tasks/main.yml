---
- name: Check the requirements
  ansible.builtin.import_tasks: preflight.yml

- name: Install Prometheus
  ansible.builtin.include_tasks: install.yml
  when: monitoring_rules_install | bool and __monitoring_rules_present

- name: Store the login on the host of Prometheus
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.store
    password: "{{ __monitoring_rules_password }}"
    tls_files: "{{ lookup('custodes.security_dr._call', 'monitoring.tls.issue_for_server') }}"
  when: __monitoring_rules_logins | length > 0 and __monitoring_rules_present
  register: __monitoring_rules_stored

- name: Install blackbox_exporter
  ansible.builtin.include_tasks: blackbox.yml
  when: __monitoring_rules_derived.blackbox is defined

- name: Configure Prometheus, with a rollback on failure
  block:
    - name: Configure rules and scrape jobs
      ansible.builtin.import_tasks: configure.yml

    - name: Start and reload Prometheus
      ansible.builtin.import_tasks: service.yml
  # Prometheus can reject files that passed promtool, because promtool checks each file separately. If a rejected file stayed
  # in place, the next Prometheus restart would fail.
  rescue:
    - name: Roll back to the previous files
      ansible.builtin.import_tasks: rollback.yml

# A new server gets TLS immediately, so that the next one never sends it the login in clear text.
- name: Set the arguments of Prometheus
  ansible.builtin.include_tasks: arguments.yml
  when: monitoring_rules_install | bool and not (__monitoring_rules_may_wait | default(false) and __monitoring_rules_program.stat.exists | default(true))

- name: Install or remove the dashboard
  ansible.builtin.include_tasks: dashboard.yml
  when: monitoring_rules_dashboard_directory | length > 0

- name: Show the selected rules
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }}: rules for {{ __monitoring_rules_checked_components | join(', ') }} in {{ monitoring_rules_directory }}.
      Jobs: {{ __monitoring_rules_job_names.values() | flatten | unique | join(', ') or 'none' }}.
      Added to rule_files: {{ __monitoring_rules_plan.entries | join(', ') or 'nothing' }}.
      Reload: {{ monitoring_rules_reload }}.
  when: __monitoring_rules_present

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

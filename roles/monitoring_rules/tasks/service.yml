---
- name: Start and enable Prometheus
  ansible.builtin.systemd_service:
    name: "{{ monitoring_rules_service }}"
    state: started
    enabled: true
    daemon_reload: "{{ not __monitoring_rules_program.stat.exists }}"
  register: __monitoring_rules_started
  when:
    - monitoring_rules_install | bool and __monitoring_rules_present
    - not (ansible_check_mode and __monitoring_rules_configured is changed)

- name: Wait until the new Prometheus is ready
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.wait_until_ready
    kind: prometheus
    service: "{{ monitoring_rules_service }}"
    url: "{{ monitoring_rules_url }}"
    ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
  when: __monitoring_rules_started is changed and not ansible_check_mode

# Unlike a restart, a reload does not interrupt monitoring. The task fails if Prometheus has not loaded the alerts
# afterwards. If the role installs Prometheus, check mode skips this task, because the package may not be installed yet.
- name: Reload Prometheus and verify its alerts
  custodes.security_dr._call:
    on_host: monitoring.prometheus.tasks.reload
    arguments: "{{ __monitoring_rules_reload }}"
    force: "{{ __monitoring_rules_files_changed }}"
    components: "{{ __monitoring_rules_checked_components | difference(__monitoring_rules_awaited_components) }}"
    job_names: "{{ __monitoring_rules_job_names }}"
    contents: "{{ dict(__monitoring_rules_customized.groups | groupby('name') | map('list')) }}"
  when: not (ansible_check_mode and monitoring_rules_install | bool)
  vars:
    # With derived targets, the jobs of other playbooks may come later.
    __monitoring_rules_awaited_components: "{{ __monitoring_rules_external_components | list if __monitoring_rules_plan.awaited else [] }}"
    __monitoring_rules_files_changed: >-
      {{ __monitoring_rules_written is changed or __monitoring_rules_removed is changed or __monitoring_rules_scrape_written is changed
      or __monitoring_rules_scrape_removed is changed or __monitoring_rules_configured is changed or __monitoring_rules_extended is changed }}

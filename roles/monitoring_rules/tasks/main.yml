---
- name: Check the requirements
  ansible.builtin.import_tasks: preflight.yml

- name: Install Prometheus
  ansible.builtin.include_tasks: install.yml
  when: monitoring_rules_install | bool and __monitoring_rules_present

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

- name: Install or remove the dashboard
  ansible.builtin.import_tasks: dashboard.yml

- name: List the alerts that would have no series
  custodes.security_dr._monitoring_preview:
    url: "{{ monitoring_rules_url }}"
    ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
    url_username: "{{ monitoring_rules_username | default(omit, true) }}"
    url_password: "{{ monitoring_rules_password | string if monitoring_rules_password else omit }}"
    groups: "{{ __monitoring_rules_customized.groups | selectattr('name', 'in', __monitoring_rules_enabled_groups) }}"
    directory: "{{ monitoring_rules_directory }}"
    components: "{{ __monitoring_rules_checked_components }}"
    job_names: "{{ monitoring_rules_jobs }}"
    written_jobs: "{{ __monitoring_rules_scrape_configs | map(attribute='job_name') }}"
    install: "{{ monitoring_rules_install }}"
  when: ansible_check_mode and __monitoring_rules_present

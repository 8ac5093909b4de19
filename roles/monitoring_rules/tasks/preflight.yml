---
- name: Derive the targets and the Alertmanagers from the inventory
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_scraping
  register: __monitoring_rules_derived
  when: monitoring_rules_install | bool

- name: Find the login of the monitoring
  ansible.builtin.import_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  vars:
    __monitoring_login_kind: prometheus

- name: Ask before the login of Prometheus crosses the network
  custodes.security_dr._call:
    on_controller: monitoring.tls.confirm_clear_text
    kind: prometheus
  when: monitoring_rules_install | bool

- name: Discover the jobs, the components and the paths of Prometheus
  custodes.security_dr._call:
    on_host: monitoring.prometheus.tasks.plan
    url: "{{ monitoring_rules_url }}"
    ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
    url_username: "{{ monitoring_rules_username | default(omit, true) }}"
    url_password: "{{ monitoring_rules_password | string if monitoring_rules_password else omit }}"
    timeout: 30
    notifier_ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
    notifier_password: "{{ lookup('custodes.security_dr._call', 'monitoring.login.find_password', 'alertmanager') }}"
    notifier_ca_pem: "{{ lookup('custodes.security_dr._call', 'monitoring.tls.find_ca', 'alertmanager') }}"
    directory: "{{ monitoring_rules_directory }}"
    components: "{{ monitoring_rules_components }}"
    planned_components: "{{ __monitoring_rules_planned_components | default([]) }}"
    job_names: "{{ monitoring_rules_jobs }}"
    written_jobs: "{{ __monitoring_rules_scrape_configs | map(attribute='job_name') }}"
    expected_targets: "{{ monitoring_rules_expected_targets }}"
    rules: >-
      {{ __monitoring_rules_all_rules
      | custodes.security_dr.monitoring_rules([], '', labels=monitoring_rules_labels, overrides=monitoring_rules_overrides, _for_trial=true) }}
    service: "{{ monitoring_rules_service }}"
    install: "{{ monitoring_rules_install }}"
    alertmanagers: "{{ monitoring_rules_alertmanagers | reject('search', '@') }}"
    own_routes: "{{ __monitoring_rules_own_routes }}"
    state: "{{ monitoring_rules_state }}"
  vars:
    # The defaults of these variables are the result of this task. Here, they show that the operator has set no value.
    __monitoring_rules_plan: {directory: auto, components: [auto]}
  when: not (monitoring_rules_install | bool and __monitoring_rules_own_routes)
  register: __monitoring_rules_discovery

- name: Check that promtool runs
  ansible.builtin.command:
    argv: ["{{ monitoring_rules_promtool }}", --version]
  changed_when: false
  check_mode: false
  register: __monitoring_rules_promtool_version
  failed_when: false
  when: not monitoring_rules_install | bool

# The first item also runs the monitoring_rules filter, which rejects unknown components, jobs, labels and overrides.
- name: Fail if a requirement is missing
  ansible.builtin.fail:
    msg: "{{ item.message }} Nothing was changed."
  when: not item.met
  loop:
    - name: rules
      met: "{{ __monitoring_rules_customized.groups | length > 0 }}"
      message: There are no rules.
    - name: promtool
      met: "{{ monitoring_rules_install | bool or (__monitoring_rules_promtool_version.rc | default(1)) == 0 or not __monitoring_rules_present }}"
      message: >-
        Cannot run {{ monitoring_rules_promtool }}, which checks the rules before they are installed. promtool is part of
        Prometheus. Set monitoring_rules_promtool to its path.
    - name: targets
      met: "{{ not (monitoring_rules_install | bool and __monitoring_rules_present) or monitoring_rules_targets.prometheus | default([]) | length > 0 }}"
      message: monitoring_rules_targets has no target for the job prometheus. List both Prometheus servers, or remove the variable and use the group prometheus.
    - name: Alertmanagers
      met: "{{ not monitoring_rules_install | bool or monitoring_rules_alertmanagers | length > 0 }}"
      message: monitoring_rules_alertmanagers is empty, so Prometheus would not be able to send alerts. List them, or use the group alertmanager.
    - name: blackbox_exporter
      met: >-
        {{ monitoring_rules_blackbox | length > 0
        or __monitoring_rules_scrape_jobs | intersect(__monitoring_rules_blackbox_jobs) | length == 0 }}
      message: The jobs vault-health and loki-ready need a blackbox_exporter. Set monitoring_rules_blackbox to its address.
    - name: secrets
      met: "{{ __monitoring_rules_inline_secrets | length == 0 }}"
      message: >-
        A variable contains a secret that other users could read in the Prometheus files: {{ __monitoring_rules_inline_secrets | join(', ') }}.
        Write the secret to a file that has mode
        0640 and belongs to the Prometheus group. Then replace the secret with the password_file, credentials_file or client_secret_file option.
  loop_control:
    label: "{{ item.name }}"

- name: Check the labels and annotations
  ansible.builtin.import_tasks: check_rule_settings.yml

# If Prometheus does not respond or does not accept a reload, the role fails here, before it changes any file.
- name: Check that the existing Prometheus can be reloaded
  custodes.security_dr._call:
    on_host: monitoring.prometheus.tasks.reload
    arguments: "{{ __monitoring_rules_reload }}"
  check_mode: true
  changed_when: false
  when: not monitoring_rules_install | bool

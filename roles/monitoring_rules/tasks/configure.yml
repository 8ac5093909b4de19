---
# The Prometheus user may own these directories, and could replace a file with a link to a secret that only root can read.
- name: Check which files exist, and that no other user has replaced them with links
  custodes.security_dr._call:
    on_host: services.safe_files.read_files
    paths: "{{ __monitoring_rules_paths + __monitoring_rules_other_files + __monitoring_rules_backup_files }}"
  register: __monitoring_rules_existing

- name: Save the existing files for a possible rollback
  custodes.security_dr._call:
    on_host: services.safe_files.read_files
    paths: "{{ __monitoring_rules_paths + __monitoring_rules_other_files }}"
    return_content: true
  # A prometheus.yml that the role did not write may contain secrets.
  no_log: true
  register: __monitoring_rules_previous_files

- name: Fail if the operator must add the rules to the configuration
  ansible.builtin.fail:
    msg: "{{ __monitoring_rules_edited_config.problem }}"
  when: __monitoring_rules_adds_entries and 'problem' in __monitoring_rules_edited_config

- name: Create the rules directory
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_directory
    path: "{{ monitoring_rules_directory }}"
    mode: "0755"
  when: __monitoring_rules_present and not __monitoring_rules_plan.has_directory

- name: Write the rules
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ monitoring_rules_directory }}/{{ item }}.yml"
    content: "{{ lookup('ansible.builtin.template', 'rules.yml.j2') | b64encode }}"
    mode: "0644"
    validate: ["{{ monitoring_rules_promtool }}", check, rules]
  loop: "{{ __monitoring_rules_enabled_groups }}"
  diff: "{{ __monitoring_rules_show_diff }}"
  register: __monitoring_rules_written

- name: Remove the rules for unselected components
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ item }}"
    state: absent
  loop: "{{ __monitoring_rules_existing.files | map(attribute='path') | select('in', __monitoring_rules_obsolete_paths) }}"
  register: __monitoring_rules_removed

- name: Write the scrape jobs
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ monitoring_rules_scrape_file }}"
    content: "{{ lookup('ansible.builtin.template', 'scrape.yml.j2') | b64encode }}"
    mode: "0644"
    validate: "{{ __monitoring_rules_check_config }}"
  when: __monitoring_rules_present and monitoring_rules_scrape_file | length > 0
  diff: "{{ __monitoring_rules_show_diff and monitoring_rules_scrape_file not in __monitoring_rules_unmanaged_files }}"
  register: __monitoring_rules_scrape_written

- name: Remove the scrape jobs
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ monitoring_rules_scrape_file }}"
    state: absent
  when: not __monitoring_rules_present and monitoring_rules_scrape_file | length > 0
  register: __monitoring_rules_scrape_removed

- name: Back up the configuration if this role did not write it
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ __monitoring_rules_backup_file }}"
    content: "{{ __monitoring_rules_config_stat.content }}"
    uid: "{{ __monitoring_rules_config_stat.uid }}"
    gid: "{{ __monitoring_rules_config_stat.gid }}"
    mode: "{{ __monitoring_rules_config_stat.mode }}"
  when:
    - __monitoring_rules_present and __monitoring_rules_writes_config and __monitoring_rules_config_unmanaged
    # Never overwrite an existing backup, because only the first backup contains the original configuration.
    - __monitoring_rules_existing.files | selectattr('path', 'in', __monitoring_rules_backup_files) | length == 0
  diff: false
  no_log: true
  register: __monitoring_rules_config_backup

- name: Write the Prometheus configuration
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ __monitoring_rules_config_file }}"
    content: "{{ lookup('ansible.builtin.template', 'prometheus.yml.j2') | b64encode }}"
    # The owner chose the mode, and may have replaced the file since it was read. Never apply that mode to a file of another user.
    uid: "{{ __monitoring_rules_config_stat.uid | default(omit) }}"
    gid: "{{ __monitoring_rules_config_stat.gid | default(omit) }}"
    mode: "{{ __monitoring_rules_config_stat.mode | default('0644') }}"
    validate: "{{ __monitoring_rules_check_config }}"
  when: __monitoring_rules_present and monitoring_rules_install | bool
  # Show the diff only if this role wrote the existing configuration. Any other configuration may contain secrets.
  diff: "{{ __monitoring_rules_show_diff and not __monitoring_rules_config_unmanaged }}"
  register: __monitoring_rules_configured

- name: Add the rules to rule_files
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ __monitoring_rules_config_file }}"
    content: "{{ __monitoring_rules_edited_config.content }}"
    uid: "{{ __monitoring_rules_config_stat.uid }}"
    gid: "{{ __monitoring_rules_config_stat.gid }}"
    mode: "{{ __monitoring_rules_config_stat.mode }}"
    # promtool checks a copy in another directory, where relative paths lead nowhere. The reload checks the rest.
    validate: ["{{ monitoring_rules_promtool }}", check, config, --syntax-only]
  when: __monitoring_rules_adds_entries
  diff: false
  register: __monitoring_rules_extended

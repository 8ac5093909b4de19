---
- name: Check whether blackbox_exporter is installed, and by whom
  ansible.builtin.stat:
    path: "{{ item }}"
    get_checksum: false
  loop: ["{{ __monitoring_rules_blackbox_program }}", "{{ __monitoring_rules_blackbox_drop_in }}"]
  register: __monitoring_rules_blackbox_files

- name: Fail if the host has a blackbox_exporter of its own
  ansible.builtin.fail:
    msg: >-
      Cannot set up blackbox_exporter: {{ __monitoring_rules_blackbox_program }} is already installed, and was not changed.
      Give it the modules in docs/guides/monitoring.md#scrape-targets, and set monitoring_rules_blackbox to its address.
  when: __monitoring_rules_blackbox_files.results | map(attribute='stat.exists') | list == [true, false]

- name: Create the directory for the drop-in of blackbox_exporter
  ansible.builtin.file:
    path: "{{ __monitoring_rules_blackbox_drop_in | dirname }}"
    state: directory
    mode: "0755"

# The package starts the service, so its files come first. The exporter probes any address for any client, so it stays on loopback.
- name: Write the configuration of blackbox_exporter
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ item.path }}"
    content: "{{ item.content | b64encode }}"
    mode: "0644"
  loop:
    - path: "{{ __monitoring_rules_blackbox_config }}"
      content: "{{ __monitoring_rules_signature }}.\n{{ __monitoring_rules_derived.blackbox | to_nice_yaml(indent=2) }}"
    - path: "{{ __monitoring_rules_blackbox_drop_in }}"
      content: "{{ lookup('ansible.builtin.template', 'blackbox.conf.j2') }}"
  loop_control:
    label: "{{ item.path }}"
  # The user prometheus may own the directory, and could move another file to this path.
  diff: false

- name: Install the package of blackbox_exporter
  ansible.builtin.package:
    name: prometheus-blackbox-exporter
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.

- name: Start and enable blackbox_exporter
  ansible.builtin.systemd_service:
    name: prometheus-blackbox-exporter
    state: started
    enabled: true
  when: not ansible_check_mode

# A killed run may have written the file without a reload.
- name: Let blackbox_exporter read its configuration
  custodes.security_dr._call:
    on_host: services.requests.send
    url: http://{{ monitoring_rules_blackbox }}/-/reload
    method: POST
    use_proxy: false
  register: __monitoring_rules_blackbox_reload
  until: __monitoring_rules_blackbox_reload is success
  retries: 30
  delay: 1
  changed_when: false
  when: not ansible_check_mode

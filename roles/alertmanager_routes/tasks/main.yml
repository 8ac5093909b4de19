---
- name: Derive the peers from the inventory
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_peers
  register: __alertmanager_routes_derived
  when: alertmanager_routes_install | bool and alertmanager_routes_state == 'present'

# Alertmanager does not start with an invalid peer.
- name: Check that every peer has the form HOST:PORT
  ansible.builtin.assert:
    that: __alertmanager_routes_invalid_peers | length == 0
    fail_msg: >-
      alertmanager_routes_peers has invalid peers: {{ __alertmanager_routes_invalid_peers | join(', ') }}. Use HOST:PORT, such as
      mon-2:9094, or [ADDRESS]:PORT for an IPv6 address. Nothing was changed.
    quiet: true
  when: alertmanager_routes_install | bool and alertmanager_routes_state == 'present'
  vars:
    __alertmanager_routes_invalid_peers: "{{ alertmanager_routes_peers | reject('match', __alertmanager_routes_peer_pattern) }}"

- name: Find the login of the monitoring
  ansible.builtin.include_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  vars:
    __monitoring_login_kind: alertmanager
  when: alertmanager_routes_install | bool and alertmanager_routes_service | length > 0

- name: Ask before the login of Alertmanager crosses the network
  custodes.security_dr._call:
    on_controller: monitoring.tls.confirm_clear_text
    kind: alertmanager
  when: alertmanager_routes_install | bool

- name: Install Alertmanager
  ansible.builtin.package:
    name: "{{ __alertmanager_routes_package }}"
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.
  when: alertmanager_routes_install | bool and alertmanager_routes_state == 'present'
  register: __alertmanager_routes_installed

- name: Set up the login and the peers
  when: alertmanager_routes_install | bool and alertmanager_routes_service | length > 0
  block:
    - name: Store the login on the host of Alertmanager
      custodes.security_dr._call:
        on_host: monitoring.login.tasks.store
        password: "{{ __alertmanager_routes_password }}"
        tls_files: "{{ lookup('custodes.security_dr._call', 'monitoring.tls.issue_for_server') }}"
      when: __alertmanager_routes_password | length > 0 and alertmanager_routes_state == 'present'

    - name: Set the arguments of Alertmanager
      ansible.builtin.include_tasks: arguments.yml

- name: Report that Alertmanager keeps its routes
  ansible.builtin.debug:
    msg: No receivers or routes are set, so Alertmanager stays unchanged.
  when: not __alertmanager_routes_managed

- name: Start and configure Alertmanager
  # In check mode, the package may not be installed yet.
  when: __alertmanager_routes_managed and not (ansible_check_mode and __alertmanager_routes_installed is changed)
  block:
    - name: Start and enable Alertmanager
      ansible.builtin.service:
        name: "{{ alertmanager_routes_service }}"
        state: started
        enabled: true
      when: alertmanager_routes_service | length > 0 and alertmanager_routes_state == 'present'

    - name: Configure receivers and routes, and verify that Alertmanager uses them
      custodes.security_dr._call:
        on_host: monitoring.alertmanager.setup.configure
        receivers: "{{ alertmanager_routes_receivers }}"
        default: "{{ alertmanager_routes_default }}"
        critical: "{{ alertmanager_routes_critical }}"
        watchdog: "{{ alertmanager_routes_watchdog }}"
        secrets: "{{ alertmanager_routes_secrets }}"
        smtp: "{{ alertmanager_routes_smtp }}"
        config: "{{ alertmanager_routes_config }}"
        templates: "{{ alertmanager_routes_templates }}"
        mute_time_intervals: "{{ alertmanager_routes_mute_time_intervals }}"
        dest: "{{ alertmanager_routes_config_file }}"
        group: "{{ alertmanager_routes_group }}"
        state: "{{ alertmanager_routes_state }}"
        amtool: "{{ alertmanager_routes_amtool }}"
        reload: "{{ alertmanager_routes_reload }}"
        url: "{{ alertmanager_routes_url }}"
        ca_cert: "{{ alertmanager_routes_ca_cert | default(omit, true) }}"

# The package's directory, group and amtool do not exist yet, so this task uses substitutes. It writes nothing.
- name: Check the receivers and routes before the installation
  custodes.security_dr._call:
    on_host: monitoring.alertmanager.setup.configure
    receivers: "{{ alertmanager_routes_receivers }}"
    default: "{{ alertmanager_routes_default }}"
    critical: "{{ alertmanager_routes_critical }}"
    watchdog: "{{ alertmanager_routes_watchdog }}"
    secrets: "{{ alertmanager_routes_secrets }}"
    smtp: "{{ alertmanager_routes_smtp }}"
    config: "{{ alertmanager_routes_config }}"
    templates: "{{ alertmanager_routes_templates }}"
    mute_time_intervals: "{{ alertmanager_routes_mute_time_intervals }}"
    dest: /custodes-alertmanager.yml
    group: root
    amtool: /bin/true
    reload: false
  diff: false
  when: ansible_check_mode and __alertmanager_routes_installed is changed

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

---
- name: Check for removed variables
  custodes.security_dr._call:
    on_controller: inputs.selection.check_role

- name: Derive the servers from the inventory
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_watchdog
  register: __watchdog_derived
  when: watchdog_state == 'present'

- name: Find the login of the monitoring
  ansible.builtin.include_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  when: watchdog_state == 'present'

- name: Store the CA of the monitoring
  custodes.security_dr._call:
    on_host: estate.host.write_certificates
    certificates: "{{ {__watchdog_ca_file: __watchdog_ca} }}"
  when: watchdog_state == 'present' and __watchdog_ca | length > 0
  register: __watchdog_stored

# A single call checks the host, installs and configures the agent, and verifies the service with a test run.
- name: Install or remove the watchdog
  custodes.security_dr._call:
    on_host: agent.tasks.ensure_service
    command: watchdog
    path: "{{ __watchdog_agent }}"
    interpreter: "{{ watchdog_python | default(omit, true) }}"
    config: "{{ __watchdog_with_login.config }}"
    credentials: "{{ __watchdog_with_login.credentials }}"
    units:
      custodes-watchdog.service: "{{ lookup('ansible.builtin.template', 'custodes-watchdog.service') }}"
      custodes-watchdog.timer: "{{ lookup('ansible.builtin.template', 'custodes-watchdog.timer') }}"
    verify: "{{ watchdog_verify }}"
    state: "{{ watchdog_state }}"
    purge: "{{ watchdog_purge }}"

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

---
# deploy_monitoring runs these tasks again, after the clients have got the login.
- name: Check whether the clients of Alertmanager have the login
  ansible.builtin.include_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  vars:
    __monitoring_login_kind: alertmanager
    __monitoring_login_reads_clients: true
  when: lookup('custodes.security_dr._call', 'monitoring.login.is_unfinished', 'alertmanager')

- name: Decide whether Alertmanager demands the login
  custodes.security_dr._call:
    on_controller: monitoring.login.decide
    kind: alertmanager
    may_wait: "{{ __alertmanager_routes_may_wait | default(false) }}"
  register: __alertmanager_routes_login

- name: Set the peers and the login of Alertmanager, with a rollback on failure
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.set_arguments
    kind: alertmanager
    service: "{{ alertmanager_routes_service }}"
    url: "{{ alertmanager_routes_url if alertmanager_routes_reload | bool else '' }}"
    ca_cert: "{{ alertmanager_routes_ca_cert | default(omit, true) }}"
    peers: "{{ alertmanager_routes_peers if alertmanager_routes_state == 'present' else [] }}"
    password: "{{ __alertmanager_routes_demanded }}"
    key: "{{ __alertmanager_routes_demanded | custodes.security_dr._call('monitoring.certificates.derive_cluster_key') }}"
    tls: "{{ __alertmanager_routes_login.tls }}"

- name: Let the clients of Alertmanager follow it to TLS
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.switch_clients
    arguments: "{{ item.arguments }}"
  delegate_to: "{{ item.host }}"
  become: true
  loop: "{{ __alertmanager_routes_login.switches }}"
  loop_control:
    label: "{{ item.host }}"

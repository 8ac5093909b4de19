---
# deploy_monitoring runs these tasks after the clients have got the login.
- name: Check whether the clients of Prometheus have the login
  ansible.builtin.include_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  vars:
    __monitoring_login_kind: prometheus
    __monitoring_login_reads_clients: true
  when: lookup('custodes.security_dr._call', 'monitoring.login.is_unfinished', 'prometheus')

- name: Decide whether Prometheus demands the login
  custodes.security_dr._call:
    on_controller: monitoring.login.decide
    kind: prometheus
    may_wait: "{{ __monitoring_rules_may_wait | default(false) }}"
  register: __monitoring_rules_login

- name: Set the login of Prometheus, with a rollback on failure
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.set_arguments
    kind: prometheus
    service: "{{ monitoring_rules_service }}"
    url: "{{ monitoring_rules_url }}"
    ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
    password: "{{ __monitoring_rules_password if __monitoring_rules_login.demands else '' }}"
    tls: "{{ __monitoring_rules_login.tls }}"

- name: Let the clients of Prometheus follow it to TLS
  custodes.security_dr._call:
    on_host: monitoring.login.tasks.switch_clients
    arguments: "{{ item.arguments }}"
  delegate_to: "{{ item.host }}"
  become: true
  loop: "{{ __monitoring_rules_login.switches }}"
  loop_control:
    label: "{{ item.host }}"

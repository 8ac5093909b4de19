---
# deploy_monitoring runs these tasks on each host that becomes a target.
# The derivation of the targets reads this result too, because it names the servers that the host has.
- name: Check whether node_exporter runs, or can be installed
  custodes.security_dr._call:
    on_controller: inputs.derivation.find_exporter
  register: __monitoring_rules_exporter

- name: Provide node_exporter
  when: not __monitoring_rules_exporter.has_exporter
  block:
    - name: Mark node_exporter as installed by the role
      custodes.security_dr._call:
        on_host: monitoring.login.exporter.claim

    - name: Install the package of node_exporter
      ansible.builtin.apt:
        name: prometheus-node-exporter
        install_recommends: false
        cache_valid_time: 86400
      environment:
        NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.

    - name: Start and enable node_exporter
      ansible.builtin.systemd_service:
        name: prometheus-node-exporter
        state: started
        enabled: true
      when: not ansible_check_mode

- name: Find the CA of the monitoring
  ansible.builtin.import_tasks: ../../../playbooks/tasks/read_monitoring_login.yml
  run_once: true # noqa: run-once[task]

- name: Give TLS and a login to the role's own node_exporter
  custodes.security_dr._call:
    on_controller: monitoring.tls.secure_exporter
  when: __monitoring_rules_exporter.is_own_exporter if __monitoring_rules_exporter.has_exporter else not ansible_check_mode
  register: __monitoring_rules_secured_exporter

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

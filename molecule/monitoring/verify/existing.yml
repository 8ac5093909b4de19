---
# The integration tests have the discovery, but no systemd, and no Prometheus that runs as another user.
- name: Add the rules to the package's own configuration
  hosts: mon-1
  gather_facts: false
  become: true
  vars:
    monitoring_rules_install: false
    # The package's Alertmanager has no route for it.
    monitoring_rules_overrides: {Watchdog: {enabled: false}}
  pre_tasks:
    - name: Restore the package's configuration
      ansible.builtin.raw: cp /etc/prometheus/prometheus.yml.orig /etc/prometheus/prometheus.yml && systemctl reload prometheus
      changed_when: true
  roles:
    - role: custodes.security_dr.monitoring_rules
  post_tasks:
    - name: Check that the role has added one line, and has reloaded the service
      ansible.builtin.raw: diff /etc/prometheus/prometheus.yml.orig /etc/prometheus/prometheus.yml
      changed_when: false
      register: __difference
      failed_when: __difference.stdout_lines[1:] != ['>   - "/etc/prometheus/rules/*.yml"'] or monitoring_rules_reload != 'service'

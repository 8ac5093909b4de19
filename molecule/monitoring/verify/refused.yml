---
- name: Deploy invalid configurations
  hosts: mon-1
  gather_facts: false
  become: true
  vars:
    # The deployment has tested the detection of the package manager, which gathers facts in every run.
    ansible_package_use: ansible.builtin.apt
    cases:
      - {name: an invalid interval, role: monitoring_rules, config: {global: {scrape_interval: often}}, error: not a valid duration}
      - {name: an invalid label, role: monitoring_rules, labels: {no-label: x}, error: no-label}
      - {name: a peer without a port, role: alertmanager_routes, peers: [mon-1], error: "has invalid peers: mon-1"}
      - {name: an unknown receiver, role: alertmanager_routes, critical: [unknown], error: "refers to the receiver unknown, which does not exist"}
  tasks:
    - name: Read the processes and the configuration before the refused deployments
      ansible.builtin.raw: pidof prometheus prometheus-alertmanager; find /etc/prometheus -type f -exec sha256sum {} +
      changed_when: false
      register: __before

    - name: Check that each case is refused
      ansible.builtin.include_tasks: ../tasks/expect_rejection.yml
      loop: "{{ cases }}"
      loop_control:
        loop_var: invalid_case
        label: "{{ invalid_case.name }}"

    - name: Check that processes and configuration did not change
      ansible.builtin.raw: pidof prometheus prometheus-alertmanager; find /etc/prometheus -type f -exec sha256sum {} +
      changed_when: false
      register: __after
      failed_when: __after.stdout != __before.stdout

    - name: Check that Prometheus still evaluates the rules
      ansible.builtin.raw: curl --silent --globoff "http://127.0.0.1:9090/api/v1/query?query=ALERTS{alertname='Watchdog'}"
      changed_when: false
      register: __rules
      failed_when: (__rules.stdout | from_json).data.result | length == 0

---
- name: Stop the other monitoring host
  hosts: mon-2
  gather_facts: false
  become: true
  tasks:
    - name: Stop Prometheus and Alertmanager
      ansible.builtin.raw: systemctl stop prometheus prometheus-alertmanager
      changed_when: true

    - name: Wait until the watchdog's webhook names the host
      lab_arrived:
        webhook: emergency
        patterns: [Prometheus mon-2]
        since: "{{ now(utc=true).timestamp() }}"
        within: 90

- name: Restore both monitoring hosts
  hosts: prometheus
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Repair the first webhook
      lab_control:
        first: {status: 200}
      run_once: true

    - name: Start Prometheus and Alertmanager
      ansible.builtin.raw: systemctl start prometheus-alertmanager prometheus
      changed_when: true

    - name: Wait until all targets are up
      ansible.builtin.include_tasks: ../tasks/wait_for_targets.yml

---
- name: Check the healthy monitoring stack
  hosts: prometheus
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Wait until all targets are up
      ansible.builtin.include_tasks: ../tasks/wait_for_targets.yml

    - name: Wait until the Alertmanagers form a cluster
      ansible.builtin.raw: |
        for attempt in $(seq 60); do
          if [ "$({{ lab_curl }} https://localhost:9093/api/v2/status | grep --only-matching '"address":' | wc -l)" = 2 ]; then exit 0; fi
          sleep 0.5
        done
        exit 1
      changed_when: false

    - name: Check that both servers refuse a request without the login
      ansible.builtin.raw: >-
        curl --silent --cacert /etc/custodes/monitoring/ca.pem --write-out '%{http_code}'
        https://localhost:9090/api/v1/status/config https://localhost:9093/api/v2/status
      changed_when: false
      register: __anonymous
      failed_when: __anonymous.stdout.count('401') != 2

    - name: Wait for the heartbeat of each Prometheus
      lab_arrived:
        webhook: heartbeat
        patterns:
          - labels: {prometheus: "{{ inventory_hostname }}"}
        within: 90

    - name: Wait until the watchdog finds no problem
      ansible.builtin.raw: custodes watchdog --run
      delegate_to: bastion
      run_once: true
      changed_when: false
      register: __watchdog_run
      until: __watchdog_run.rc == 0
      retries: 50
      delay: 2

    - name: Check that Prometheus has never scraped the targets of the package's configuration
      ansible.builtin.raw: >-
        {{ lab_curl }} --fail https://localhost:9090/api/v1/label/instance/values
      changed_when: false
      register: __instances
      failed_when: __instances.rc != 0 or 'localhost:' in __instances.stdout

    # Ignore alerts for mon-2, because mon-1 was already monitoring it during its installation.
    - name: Check that no other alert was sent
      ansible.builtin.uri:
        url: "{{ lab_control }}/{{ item }}"
      register: __notifications
      failed_when: >-
        __notifications.json.arrived | map(attribute='body.alerts') | flatten | selectattr('status', 'eq', 'firing')
        | rejectattr('labels.instance', 'match', 'mon-2:') | length > 0
      loop: [first, second]
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the dashboard is valid JSON
      ansible.builtin.raw: python3 -m json.tool /var/lib/grafana/dashboards/security-infrastructure.json /dev/null
      changed_when: false

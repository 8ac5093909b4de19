---
- name: Prepare the hosts
  hosts: fleet
  gather_facts: false
  become: true
  tasks:
    - name: Report which log store the scenario uses
      ansible.builtin.debug:
        msg: The log store is {{ lookup('ansible.builtin.env', 'LOKI_BIN') or 'a simulated Loki' }}.
      run_once: true  # noqa: run-once[task]

    - name: Install the CA certificate of the log store and the webhooks, and a cron job that the intruder deletes later
      ansible.builtin.raw: |
        set -e
        cat > {{ lab_ca_on_host }} <<'END'
        {{ lookup('ansible.builtin.file', lab_ca_file) }}
        END
        echo '30 4 * * * root /bin/true' > /etc/cron.d/nightly-report
      changed_when: true

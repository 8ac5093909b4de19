---
# The third node is still down, so the first two nodes are the leader and a standby.
- name: Wait for a leader
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Wait until the first two nodes serve requests
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ groups['vault'][:2] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
        ca_cert: "{{ lab_ca_file }}"
        wait_for: serving

# A new virtual environment takes several seconds of CPU time, so the role creates one only on the first node.
- name: Prepare the virtual environment on the second node
  hosts: vault[1]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Unpack the agent's virtual environment
      ansible.builtin.raw: tar -C / -xf /srv/venv.tar
      changed_when: true

- name: Deploy the nightly snapshots
  ansible.builtin.import_playbook: ../../../playbooks/deploy_vault_snapshots.yml
  vars:
    vault_snapshot_hosts: vault[0:1]
    vault_snapshot_admin:
      token: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
      ca_cert: "{{ lab_ca_file }}"

- name: Wait for the first snapshot
  hosts: vault[0:1]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Wait for the metrics of the first run, then stop the timer
      ansible.builtin.raw: |
        for attempt in $(seq 600); do
          if [ -e {{ metrics_file }} ]; then systemctl stop custodes-snapshot.timer; cat {{ metrics_file }}; exit; fi
          sleep 0.2
        done
        journalctl --unit=custodes-snapshot.service --no-pager
        exit 1
      changed_when: true
      register: metrics
      vars:
        metrics_file: /var/lib/prometheus/node-exporter/vault_snapshot.prom

    - name: Verify that exactly one node took the snapshot
      ansible.builtin.assert:
        that:
          - results | select('search', 'last_run_result{result="success"} 1') | length == 1
          - results | select('search', 'last_run_result{result="skipped"} 1') | length == results | length - 1
      vars:
        results: "{{ ansible_play_hosts | map('extract', hostvars) | map(attribute='metrics.stdout') }}"

- name: Verify the snapshot in the bucket
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Check that the bucket has a verified snapshot
      custodes.security_dr.vault_snapshot_store_info:
        stores: "{{ [lab_bucket_store] }}"
      register: bucket
      failed_when: bucket.snapshots | default([]) | selectattr('verified') | length == 0

---
- name: Monitor the cluster during the change
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars: &vars
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    # By default, Ansible writes to $HOME and reads from the home directory in /etc/passwd. They can differ in CI.
    ansible_async_dir: "{{ lab_directory }}/async"
    nodes: "{{ groups['vault'] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
  tasks:
    - name: Find the leader
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ nodes }}"
        ca_cert: "{{ lab_ca_file }}"
        wait_for: serving
      register: before

    - name: Start reading the canary from every node
      ansible.builtin.command:
        argv: "{{ [ansible_playbook_python, '-m', 'lab.watch', lab_ca_file, lab_directory ~ '/init.json', secret, lab_directory ~ '/stop'] + nodes }}"
      async: 900
      poll: 0
      register: watching
      changed_when: false
      vars:
        secret: secret/data/dr/canary

- name: Simulate logrotate, because the hosts have no package repository
  hosts: vault
  gather_facts: false
  become: true
  tasks:
    - name: Create an empty program
      ansible.builtin.copy:
        content: ""
        dest: /usr/local/sbin/logrotate
        mode: "0755"

- name: Change the configuration
  ansible.builtin.import_playbook: ../../../playbooks/deploy_vault.yml
  vars:
    vault_server_log_level: debug
    vault_server_audit_file: /var/log/vault/audit.log
    vault_server_auth:
      token: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"

- name: Verify that the cluster stayed available
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars: *vars
  tasks:
    - name: Stop reading the canary
      ansible.builtin.copy:
        dest: "{{ lab_directory }}/stop"
        content: ""
        mode: "0600"

    - name: Get the results of the reads
      ansible.builtin.async_status:
        jid: "{{ watching.ansible_job_id }}"
      register: watched
      until: watched is finished
      retries: 30
      delay: 1

    - name: Remove the stop file
      ansible.builtin.file:
        path: "{{ lab_directory }}/stop"
        state: absent

    - name: Check that one node at a time was down, the leader last, and that the canary stayed readable
      ansible.builtin.assert:
        that:
          - seen.most_down == 1
          - seen.down_in_order | length == 3
          - seen.down_in_order | last == before.leader_address
          # Seconds. The election of a new leader takes a moment.
          - seen.longest_gap < 30
        fail_msg: "{{ seen | to_json }}"
        success_msg: "{{ seen | to_json }}"
      vars:
        seen: "{{ watched.stdout | from_json }}"

- name: Verify the new configuration on the nodes
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check that Vault logs at debug level
      ansible.builtin.raw: journalctl --unit vault --no-pager --output cat
      changed_when: false
      register: journal
      failed_when: "'[DEBUG]' not in journal.stdout"

    - name: Read the mode and size of the audit log
      ansible.builtin.raw: if [ -e /var/log/vault/audit.log ]; then stat --format='%a %s' /var/log/vault/audit.log; fi
      changed_when: false
      register: audit

    - name: Check that the audit log has entries and that only Vault can read it
      ansible.builtin.assert:
        that:
          - logs | map('last') | map('int') | max > 0
          - logs | map('first') | unique == ['600']
      vars:
        logs: "{{ ansible_play_hosts | map('extract', hostvars) | map(attribute='audit.stdout') | select | map('split') }}"

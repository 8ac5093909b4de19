---
- name: Deploy the restore test
  ansible.builtin.import_playbook: ../../../playbooks/deploy_vault_restore_test.yml
  vars: &options
    vault_restore_test_hosts: vault[0]
    vault_restore_test_stores: ["{{ lab_bucket_options | combine({'secret_key_credential': 'restore-s3'}) }}"]
    vault_restore_test_canaries: [secret/dr/canary]
    vault_restore_test_node:
      seal_options: "{{ vault_server_seal_options }}"
      seal_credentials: {access_key: "{{ lab_aws.AWS_ACCESS_KEY_ID }}", secret_key_credential: restore-s3}
      # On this host, vault is a script that starts this program.
      vault_binary: /srv/vault
      restored_role_id: restore-test
      restored_secret_id_credential: restore-secret-id
    vault_restore_test_credentials:
      restore-s3: "{{ lab_aws.AWS_SECRET_ACCESS_KEY }}"
      restore-secret-id: "{{ hostvars['localhost'].restore_login.json.data.secret_id }}"
    vault_restore_test_on_calendar: "*:*:0/2"
    vault_restore_test_verify: false

- name: Let the timer restore the newest snapshot, with the right KMS and without it
  hosts: vault[0]
  gather_facts: false
  become: true
  vars:
    <<: *options
    metrics_file: /var/lib/prometheus/node-exporter/vault_restore_test.prom
  tasks:
    - name: Verify that the timer's first run passes
      ansible.builtin.raw: |
        timeout 200 sh -c 'until [ -e {{ metrics_file }} ]; do sleep 0.2; done'
        systemctl stop custodes-restore-test.timer custodes-restore-test.service
        journalctl --unit=custodes-restore-test.service --no-pager --output=cat
        grep -x 'vault_snapshot_restore_result{result="passed"} 1' {{ metrics_file }}
      changed_when: true

    - name: Verify that a run without the KMS sets the metric of the alert, and leaves no data
      ansible.builtin.raw: |
        sed -i -E 's|("endpoint": "[^"]*):[0-9]+|\1:9|' /etc/custodes/restore-test.json
        ! systemctl start custodes-restore-test.service && custodes restore-test --last && test ! -e /var/lib/custodes/restored/node &&
          grep -x 'vault_snapshot_restore_result{result="passed"} 0' {{ metrics_file }}
      changed_when: true
      when: lab_extra

    - name: Remove the restore test
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_restore_test
      vars:
        vault_restore_test_state: absent
      when: lab_extra

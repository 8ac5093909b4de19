---
- name: Destroy the cluster
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop Vault and delete its data
      ansible.builtin.raw: systemctl stop vault && rm -r /opt/vault/data
      changed_when: true

# One node is enough to prove that the role starts a node that lost its data.
- name: Start the other empty nodes without the role
  hosts: vault[1:]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Recreate the data directory and start Vault
      ansible.builtin.raw: install -d -o vault -g vault -m 0700 /opt/vault/data && systemctl start vault
      changed_when: true

- name: Deploy Vault on the first empty node
  hosts: vault[0]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Run the role on a node without data
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_server

- name: Recover the cluster from the newest snapshot
  ansible.builtin.import_playbook: ../../../playbooks/recover-vault.yml
  vars:
    vault_recovery_snapshot: latest
    vault_recovery_store: "{{ lab_bucket_store }}"
    vault_recovery_directory: "{{ lab_directory }}/recovery"
    vault_recovery_ca_cert: "{{ lab_ca_file }}"
    vault_recovery_key_shares: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).recovery_keys_b64 }}"
    vault_recovery_canaries: [secret/dr/canary]

- name: Verify the recovered data
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Read the canary with a token from before the loss
      ansible.builtin.uri:
        url: "{{ hostvars[item].vault_api_addr }}/v1/secret/data/dr/canary"
        ca_path: "{{ lab_ca_file }}"
        headers:
          X-Vault-Token: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
      loop: "{{ groups['vault'] }}"
      register: canary
      failed_when: canary.json.data.data.value | default('') != lab_kms_key_id

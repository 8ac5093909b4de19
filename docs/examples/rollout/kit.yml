---
# protect_vault writes a kit with its own logins. This playbook writes one with the logins of this example.
- name: Write the recovery kit
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Read the identity of the cluster
      custodes.security_dr.vault_health_info:
        url: "{{ hostvars[groups.vault[0]].vault_api_addr }}"
        ca_cert: "{{ vault_recovery_ca_cert }}"
      register: health

    - name: Write the directory vault-kit
      custodes.security_dr.vault_recovery_kit:
        path: vault-kit
        password: "{{ vaulted_kit_password }}"
        cluster_id: "{{ health.cluster_id }}"
        cluster_name: "{{ health.cluster_name }}"
        seal: "{{ vault_server_seal_type }}"
        audit_logs: [/var/log/vault/audit.log]
        variables:
          vault_recovery_store: "{{ vault_recovery_store }}"
          vault_recovery_ca_cert: "{{ vault_recovery_ca_cert }}"
          vault_recovery_canaries: "{{ vault_recovery_canaries }}"
          vault_recovery_auth: "{{ vault_recovery_auth }}"
          vault_secrets_node: {seal_options: "{{ vault_server_seal_options }}"}

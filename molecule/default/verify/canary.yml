---
- name: Install, run and remove the Vault canary
  hosts: vault[0]
  gather_facts: false
  become: true
  vars:
    root: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
    vault_canary_name: prod
    vault_canary_vault: {url: "{{ vault_api_addr }}", ca_cert: /etc/vault.d/ca.pem, auth_method: token, token_credential: canary-token}
    vault_canary_credentials: {canary-token: "{{ root }}"}
    vault_canary_read_path: secret/custodes-canary/read
    vault_canary_write_path: secret/custodes-canary/write
  tasks:
    - name: Write the secret that the canary reads
      ansible.builtin.uri:
        url: "{{ vault_api_addr }}/v1/secret/data/custodes-canary/read"
        method: POST
        ca_path: "{{ vault_canary_vault.ca_cert }}"
        follow_redirects: all
        headers: {X-Vault-Token: "{{ root }}"}
        body_format: json
        body: {data: {value: ok}}

    - name: Install the canary
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_canary

    - name: Verify that the timer is active, and that the service has written a secret, then stop the timer
      ansible.builtin.raw: >-
        systemctl is-active custodes-canary.timer && systemctl stop custodes-canary.timer
        && grep '^vault_canary_step_duration_seconds.*step="write"' /var/lib/prometheus/node-exporter/vault_canary.prom
        && ! grep '^vault_canary_step_failed.* 1$' /var/lib/prometheus/node-exporter/vault_canary.prom
      changed_when: true

    - name: Remove the canary
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_canary
      vars:
        vault_canary_state: absent
      when: lab_extra

    - name: Verify that the canary's token and metrics are removed, and that the snapshot agent still works
      ansible.builtin.raw: >-
        test ! -e /etc/custodes/credentials/canary-token && test ! -e /var/lib/prometheus/node-exporter/vault_canary.prom
        && /usr/local/bin/custodes snapshot --check-config
      changed_when: false
      when: lab_extra

---
- name: Create the user that runs Vault
  custodes.security_dr._call:
    on_host: vault.node.server_tasks.apply
    account: "{{ __vault_server_account }}"

# A second server tries the new files, even in check mode. This does not affect the running node.
- name: Validate the configuration with Vault and write it
  custodes.security_dr._call:
    on_host: vault.node.role_tasks.configure
    program: "{{ __vault_server_program }}"
    user: "{{ vault_server_user }}"
    config_file: "{{ __vault_server_config_file }}"
    config: "{{ lookup('ansible.builtin.template', 'vault.hcl.j2') }}"
    validation_config: "{{ lookup('ansible.builtin.template', 'vault.hcl.j2', template_vars={'__vault_server_stage': '@STAGE@'}) }}"
    environment_file: "{{ __vault_server_environment_file }}"
    former_environment_file: "{{ __vault_server_former_environment_file }}"
    environment_content: "{{ lookup('ansible.builtin.template', 'vault.env.j2') }}"
    unit_file: "{{ __vault_server_unit_file }}"
    unit: "{{ lookup('ansible.builtin.template', 'vault.service.j2') }}"
    certificates:
      - name: ca.pem
        path: "{{ __vault_server_ca_file }}"
        mode: "0644"
        content: "{{ __vault_server_ca }}"
      - name: server.pem
        path: "{{ vault_server_tls_cert_file }}"
        content: >-
          {{ lookup('ansible.builtin.file', vault_server_tls_cert | custodes.security_dr._call('inputs.paths.operator_path', 'files'), rstrip=false)
          | custodes.security_dr.file_text if vault_server_tls_cert else '' }}
      - name: server.key
        path: "{{ vault_server_tls_key_file }}"
        content: >-
          {{ lookup('ansible.builtin.file', vault_server_tls_key | custodes.security_dr._call('inputs.paths.operator_path', 'files'), rstrip=false)
          | custodes.security_dr.file_text if vault_server_tls_key else '' }}
    directories: "{{ __vault_server_directories }}"
    protect_data: "{{ vault_server_protect_data | bool and __vault_server_has_data }}"
    backup_directory: /var/backups/custodes-replaced
    started_file: "{{ __vault_server_started_file }}"
  register: __vault_server_written

- name: Record the options for a rebuild
  custodes.security_dr._call:
    on_host: vault.node.server_tasks.apply
    entries:
      - {kind: directory, path: /etc/custodes, owner: root, group: root, mode: "0755"}
      - kind: secret
        path: /etc/custodes/vault-server.json
        content: "{{ __vault_server_saved | to_nice_json | b64encode }}"
        owner: root
        group: root
        mode: "0600"
  # The URL of an archive can contain a secret.
  no_log: true
  when: not ansible_check_mode

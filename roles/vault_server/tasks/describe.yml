---
# For rebuild_vault: installs only the program, which no configuration snapshot contains. The recovery installs the rest.
# __vault_server_old_node is a Source of plugins/module_utils/vault/recovery/rebuild/conversion.py.
# The playbook has registered __vault_server_data, and with two sites __vault_server_sites.

# The configuration needs the checksum of the plugin. Its file has a name of its own, so no running server notices it.
- name: Install the KMS plugin for the rebuild
  ansible.builtin.include_tasks: install_plugin.yml
  when: vault_server_kms_plugin | length > 0

- name: Install the program for the rebuild
  ansible.builtin.include_tasks: "install_{{ vault_server_install_method }}.yml"
  when: not __vault_server_has_data

- name: Set up the rotation of the audit log for the rebuild
  ansible.builtin.include_tasks: rotate_audit.yml
  when: vault_server_audit_file is match('/(?!dev/)') and not __vault_server_has_data

- name: Prepare the rebuilt host for a failover
  ansible.builtin.include_tasks: join_site.yml
  when: __vault_server_site | length > 0 and not __vault_server_has_data

- name: Describe the server for the recovery
  custodes.security_dr._call:
    on_controller: server.configuration.convert
    source: "{{ __vault_server_old_node }}"
    deployment:
      program: "{{ __vault_server_program }}"
      account: "{{ __vault_server_account }}"
      directories: "{{ __vault_server_directories }}"
      config_file: "{{ __vault_server_config_file }}"
      config: "{{ lookup('ansible.builtin.template', 'vault.hcl.j2') }}"
      unit_file: "{{ __vault_server_unit_file }}"
      unit: "{{ lookup('ansible.builtin.template', 'vault.service.j2') }}"
      environment_file: "{{ __vault_server_environment_file }}"
      environment: "{{ lookup('ansible.builtin.template', 'vault.env.j2') }}"
      ca_file: "{{ __vault_server_ca_file }}"
      ca: "{{ __vault_server_ca }}"
      options: "{{ __vault_server_saved }}"
  register: __rebuild_converted # noqa: var-naming[no-role-prefix]

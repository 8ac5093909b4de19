---
- name: Install the KMS plugin from its archive
  vars:
    __vault_server_archive: "{{ vault_server_kms_plugin.archive }}"
    __vault_server_archive_member: "{{ vault_server_kms_plugin.command }}"
    __vault_server_sum: "{{ vault_server_kms_plugin.checksum | split(':') | last }}"
    __vault_server_release_file: "{{ vault_server_plugin_directory }}/{{ __vault_server_plugin_command }}"
    __vault_server_directory_option: vault_server_plugin_directory
  block:
    - name: Check whether the plugin is already installed
      ansible.builtin.include_tasks: release_check.yml

    - name: Download and unpack the plugin if it is missing or modified
      ansible.builtin.include_tasks: unpack.yml
      when:
        - not __vault_server_release_intact
        - not ansible_check_mode

    - name: Read the checksum of the plugin for the configuration
      ansible.builtin.stat:
        path: "{{ __vault_server_release_file }}"
        checksum_algorithm: sha256
      register: __vault_server_plugin

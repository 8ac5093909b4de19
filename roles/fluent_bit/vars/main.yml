---
__fluent_bit_package: fluent-bit
__fluent_bit_config_file: "{{ fluent_bit_config_directory }}/custodes.{{ 'yaml' if fluent_bit_format == 'yaml' else 'conf' }}"
__fluent_bit_on_hosts: "{{ fluent_bit_manifest | length == 0 }}"
__fluent_bit_local_file:
  path: "{{ fluent_bit_local_directory }}"
  max_bytes: "{{ fluent_bit_local_max_bytes | int }}"
  keep: "{{ fluent_bit_local_keep | int }}"
# Relative to the directory where you run ansible-playbook.
__fluent_bit_manifest: "{{ fluent_bit_manifest | custodes.security_dr.controller_path }}"

---
__fluent_bit_package: fluent-bit
# The directories of Fluent Bit's package server, by distribution, or else by family and major version.
# Fluent Bit has no build for RHEL. Its manual recommends Rocky Linux's, because CentOS Stream has newer libraries.
__fluent_bit_repositories:
  AlmaLinux: almalinux
  Amazon: amazonlinux
  CentOS: centos
  Debian: debian
  Rocky: rockylinux
  Ubuntu: ubuntu
  RedHat 7: centos
  RedHat 8: rockylinux
  RedHat 9: rockylinux
  RedHat 10: rockylinux
__fluent_bit_release: "{{ ansible_facts['os_family'] }} {{ ansible_facts['distribution_major_version'] }}"
__fluent_bit_repository_directory: "{{ __fluent_bit_repositories.get(ansible_facts['distribution'], __fluent_bit_repositories.get(__fluent_bit_release, '')) }}"
__fluent_bit_config_file: "{{ fluent_bit_config_directory }}/custodes.{{ 'yaml' if fluent_bit_format == 'yaml' else 'conf' }}"
__fluent_bit_for_chart: "{{ fluent_bit_kubernetes is truthy }}"
__fluent_bit_on_hosts: "{{ fluent_bit_manifest | length == 0 and not __fluent_bit_for_chart }}"
# inputs.yml derives these on a host.
__fluent_bit_default_inputs: "{{ __fluent_bit_choice.inputs | default([{'type': 'journal'}]) }}"
__fluent_bit_vault_nodes: "{{ groups['vault'] | default([]) + groups['vault_site_b'] | default([]) }}"
__fluent_bit_low_ports: "{{ fluent_bit_inputs | selectattr('port', 'defined') | map(attribute='port') | map('int', 1024) | select('lt', 1024) | list }}"
__fluent_bit_needs_timer: "{{ fluent_bit_state == 'present' and fluent_bit_dead_letter_max_bytes | int > 0 }}"
__fluent_bit_local_file: "{{ {'path': fluent_bit_local_directory, 'max_bytes': fluent_bit_local_max_bytes | int} }}"
# Relative to the directory where you run ansible-playbook.
__fluent_bit_manifest: "{{ fluent_bit_manifest | default('fluent-bit.yaml', true) | custodes.security_dr.controller_path }}"
__fluent_bit_derived_indices: "{{ lookup('custodes.security_dr._call', 'logs.backends.list_indices') }}"
# A task with run_once only has the variables of the first host, but groups may use different indices.
__fluent_bit_indices: >-
  {{ ansible_play_batch | map('extract', hostvars) | map(attribute='__fluent_bit_host_indices', default=[]) | flatten | unique }}

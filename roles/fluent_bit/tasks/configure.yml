---
- name: Create the queue and local log directories
  custodes.security_dr.safe_directory:
    path: "{{ item }}"
    owner: root
    group: root
    mode: "0700"
  loop: "{{ [fluent_bit_storage_directory, fluent_bit_local_directory] }}"
  when: fluent_bit_state == 'present'

# The module rejects settings that would lose log lines, validates the configuration, and rolls back if Fluent Bit does not start.
- name: Configure and restart Fluent Bit, and verify that it runs
  custodes.security_dr.fluent_bit_config:
    inputs: "{{ fluent_bit_inputs }}"
    primary: "{{ fluent_bit_primary }}"
    secondary: "{{ fluent_bit_secondary }}"
    secrets: "{{ fluent_bit_secrets }}"
    local_file: "{{ __fluent_bit_local_file }}"
    queue_max_bytes: "{{ fluent_bit_queue_max_bytes }}"
    outage_seconds: "{{ ((fluent_bit_outage_hours | float) * 3600) | int }}"
    bytes_per_second: "{{ fluent_bit_bytes_per_second }}"
    storage_path: "{{ fluent_bit_storage_directory }}"
    metrics_listen: "{{ fluent_bit_metrics_listen | default(omit, true) }}"
    metrics_port: "{{ fluent_bit_metrics_port }}"
    format: "{{ fluent_bit_format }}"
    config_directory: "{{ fluent_bit_config_directory }}"
    binary: "{{ fluent_bit_binary }}"
    unit: "{{ lookup('ansible.builtin.template', 'fluent-bit.service') }}"
    state: "{{ fluent_bit_state }}"

---
- name: Derive the address of the metrics
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_metrics_address
  register: __fluent_bit_derived

- name: Find the log sources
  ansible.builtin.import_tasks: inputs.yml
  when: fluent_bit_state == 'present'

- name: Create the queue and local log directories
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_directory
    path: "{{ item }}"
    owner: root
    group: root
    mode: "0700"
  loop: "{{ [fluent_bit_storage_directory, fluent_bit_local_directory] }}"
  when: fluent_bit_state == 'present'

# This task rejects settings that would lose log lines, validates the configuration, and rolls back if Fluent Bit does not start.
- name: Configure and restart Fluent Bit, and verify that it runs
  custodes.security_dr._call:
    on_host: logs.pipeline_tasks.configure_host
    inputs: "{{ fluent_bit_inputs }}"
    primary: "{{ fluent_bit_primary }}"
    secondary: "{{ fluent_bit_secondary }}"
    secrets: "{{ fluent_bit_secrets }}"
    ca_certificates: "{{ lookup('custodes.security_dr._call', 'logs.backends.read_certificates').value }}"
    redact: "{{ fluent_bit_redact }}"
    snippet: "{{ fluent_bit_snippet }}"
    s3: "{{ fluent_bit_s3 }}"
    dead_letter_max_bytes: "{{ fluent_bit_dead_letter_max_bytes }}"
    local_file: "{{ __fluent_bit_local_file }}"
    queue_max_bytes: "{{ fluent_bit_queue_max_bytes }}"
    outage_seconds: "{{ ((fluent_bit_outage_hours | custodes.security_dr._call('inputs.texts.duration', 'fluent_bit_outage_hours', 'h')) * 3600) | int }}"
    bytes_per_second: "{{ fluent_bit_bytes_per_second }}"
    storage_path: "{{ fluent_bit_storage_directory }}"
    metrics_listen: "{{ fluent_bit_metrics_listen | default(omit, true) }}"
    metrics_port: "{{ fluent_bit_metrics_port }}"
    format: "{{ fluent_bit_format }}"
    config_directory: "{{ fluent_bit_config_directory }}"
    binary: "{{ fluent_bit_binary }}"
    unit: "{{ lookup('ansible.builtin.template', 'fluent-bit.service') }}"
    is_new_service: "{{ fluent_bit_state == 'present' and not __fluent_bit_service.exists }}"
    state: "{{ fluent_bit_state }}"
  register: __fluent_bit_configured

- name: Install or remove the timer that limits the dead-letter queue
  custodes.security_dr._call:
    on_host: agent.tasks.ensure_service
    command: dead-letters
    config: >-
      {{ {
        'storage_path': fluent_bit_storage_directory,
        'max_bytes': fluent_bit_dead_letter_max_bytes | int,
        'binary': fluent_bit_binary,
        'fluent_bit_config': __fluent_bit_config_file,
        'metrics_file': (fluent_bit_metrics_directory ~ '/log_dead_letters.prom') if fluent_bit_metrics_directory | length > 0 else none,
      } }}
    units:
      custodes-dead-letters.service: "{{ lookup('ansible.builtin.template', 'custodes-dead-letters.service') }}"
      custodes-dead-letters.timer: "{{ lookup('ansible.builtin.template', 'custodes-dead-letters.timer') }}"
    state: "{{ 'present' if __fluent_bit_needs_timer else 'absent' }}"
  # If the timer is not needed, find_timer.yml has run.
  when: __fluent_bit_needs_timer or __fluent_bit_timer.stat.exists

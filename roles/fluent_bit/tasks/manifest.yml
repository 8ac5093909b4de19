---
- name: Write the ConfigMap and the values of the chart
  custodes.security_dr._call:
    on_host: logs.pipeline_tasks.write_manifest
    inputs: "{{ fluent_bit_inputs }}"
    primary: "{{ fluent_bit_primary }}"
    secondary: "{{ fluent_bit_secondary }}"
    secrets: "{{ fluent_bit_secrets if __fluent_bit_for_chart else {} }}"
    ca_certificates: "{{ lookup('custodes.security_dr._call', 'logs.backends.read_certificates').value }}"
    redact: "{{ fluent_bit_redact }}"
    snippet: "{{ fluent_bit_snippet }}"
    s3: "{{ fluent_bit_s3 }}"
    local_file: "{{ __fluent_bit_local_file }}"
    queue_max_bytes: "{{ fluent_bit_queue_max_bytes }}"
    outage_seconds: "{{ ((fluent_bit_outage_hours | custodes.security_dr._call('inputs.texts.duration', 'fluent_bit_outage_hours', 'h')) * 3600) | int }}"
    bytes_per_second: "{{ fluent_bit_bytes_per_second }}"
    storage_path: "{{ fluent_bit_storage_directory }}"
    metrics_listen: "{{ fluent_bit_metrics_listen | default(omit, true) }}"
    metrics_port: "{{ fluent_bit_metrics_port }}"
    format: "{{ fluent_bit_format }}"
    binary: "{{ fluent_bit_binary }}"
    manifest: "{{ __fluent_bit_manifest }}"
    namespace: "{{ fluent_bit_kubernetes | string if __fluent_bit_for_chart else omit }}"
    state: "{{ fluent_bit_state }}"
  register: __fluent_bit_rendered
  delegate_to: localhost
  become: false
  run_once: true

- name: Apply or remove the objects, and restart outdated pods
  custodes.security_dr._call:
    on_controller: logs.pods.ensure_objects
    state: "{{ fluent_bit_state }}"
    namespace: "{{ fluent_bit_kubernetes | string }}"
    manifest: "{{ __fluent_bit_manifest }}"
    apply: "{{ fluent_bit_manifest_apply | bool }}"
  register: __fluent_bit_applied
  delegate_to: localhost
  become: false
  run_once: true
  when: __fluent_bit_for_chart

- name: Apply or remove the ConfigMap
  ansible.builtin.include_tasks: apply.yml
  when: fluent_bit_manifest_apply | bool and not __fluent_bit_for_chart

---
- name: Check whether the host ships logs with its own Fluent Bit
  custodes.security_dr._call:
    on_host: logs.pipeline_tasks.check_service
    config: "{{ __fluent_bit_config_file }}"
  register: __fluent_bit_service

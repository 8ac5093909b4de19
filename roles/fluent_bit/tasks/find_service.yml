---
- name: Check whether the host ships logs with its own Fluent Bit
  custodes.security_dr._log_service_info:
    config: "{{ __fluent_bit_config_file }}"
  register: __fluent_bit_service

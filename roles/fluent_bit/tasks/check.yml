---
- name: Check the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Fail in check mode if a real run would not find Fluent Bit
  ansible.builtin.fail:
    msg: >-
      {{ fluent_bit_binary }} does not exist. Install Fluent Bit 5.1 or newer, set fluent_bit_install so that the role installs it,
      or set fluent_bit_binary to its path. Nothing was changed.
  when: fluent_bit_state == 'present' and not __fluent_bit_configured.validated and not fluent_bit_install | bool

---
# Loop over numbers, because Ansible would print an item with its password.
- name: Set up and verify the index templates and indices
  custodes.security_dr.log_index: "{{ __fluent_bit_indices[item] }}"
  loop: "{{ range(__fluent_bit_indices | length) | list }}"
  delegate_to: localhost
  become: false
  run_once: true

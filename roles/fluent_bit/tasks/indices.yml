---
- name: Fail if the options of an index are invalid
  ansible.builtin.fail:
    msg: "Cannot set up the indices. {{ __fluent_bit_derived_indices.problem }} No index was changed for this host."
  when: __fluent_bit_derived_indices.problem | length > 0

- name: Collect the indices of each host
  ansible.builtin.set_fact:
    __fluent_bit_host_indices: "{{ __fluent_bit_derived_indices.value }}"
  no_log: true

# Loop over numbers, because Ansible would print an item with its password.
- name: Set up and verify the index templates and indices
  custodes.security_dr._call:
    on_host: logs.backends.tasks.ensure_index
    url: "{{ __fluent_bit_index.url }}"
    index: "{{ __fluent_bit_index.get('index', omit) }}"
    data_stream: "{{ __fluent_bit_index.data_stream | default(omit) }}"
    retention: "{{ __fluent_bit_index.retention | default(omit) }}"
    fields: "{{ __fluent_bit_index.fields | default(omit) }}"
    priority: "{{ __fluent_bit_index.priority | default(omit) }}"
    user: "{{ __fluent_bit_index.user | default(omit) }}"
    password: "{{ __fluent_bit_index.password | string if __fluent_bit_index.password | default(none) is not none else omit }}"
    token: "{{ __fluent_bit_index.token | default(omit) }}"
    ca_cert: "{{ __fluent_bit_index.ca_cert | default(omit) }}"
    timeout: "{{ __fluent_bit_index.timeout | default(omit) }}"
  loop: "{{ range(__fluent_bit_indices | length) | list }}"
  vars:
    __fluent_bit_index: "{{ __fluent_bit_indices[item] }}"
  delegate_to: localhost
  become: false
  run_once: true

---
- name: Choose the default inputs
  vars:
    # In these tasks, fluent_bit_inputs is therefore empty unless the operator has set it.
    __fluent_bit_default_inputs: []
    __fluent_bit_has_inputs: "{{ fluent_bit_inputs | length > 0 }}"
  block:
    - name: Find the audit files of the server and of the installed pipeline
      custodes.security_dr._call:
        on_host: vault.node.log_sources.list_sources
        config_directory: "{{ fluent_bit_config_directory }}"
        inputs: "{{ fluent_bit_inputs }}"
      register: __fluent_bit_sources

    # With --limit or serial, the leader may be among them, and only it has the file open.
    - name: Find the audit files of the Vault nodes outside of this batch
      custodes.security_dr._call:
        on_host: vault.node.log_sources.list_sources
        config_directory: "{{ fluent_bit_config_directory }}"
      delegate_to: "{{ __fluent_bit_node }}"
      loop: "{{ __fluent_bit_vault_nodes | difference(ansible_play_batch) }}"
      loop_control:
        loop_var: __fluent_bit_node
      register: __fluent_bit_other_nodes
      failed_when: false
      ignore_unreachable: true
      when: inventory_hostname in __fluent_bit_vault_nodes and not __fluent_bit_has_inputs

    - name: Derive the inputs
      ansible.builtin.set_fact:
        __fluent_bit_choice: >-
          {{ lookup('custodes.security_dr._call', 'logs.inputs.choose', '__fluent_bit_sources',
          is_set=__fluent_bit_has_inputs, other_nodes=__fluent_bit_other_nodes.results | default([])) }}

- name: Show the derived inputs
  ansible.builtin.debug:
    msg: "{{ __fluent_bit_choice.derived }}"
  when: __fluent_bit_choice.derived | length > 0

---
- name: Install Fluent Bit
  ansible.builtin.import_tasks: install.yml
  when: __fluent_bit_on_hosts and fluent_bit_install | bool and fluent_bit_state == 'present'

- name: Configure and verify Fluent Bit, or remove it
  ansible.builtin.import_tasks: configure.yml
  when: __fluent_bit_on_hosts

# This task uses include_tasks. With import_tasks and run_once, a `when` on the role that skips the first host would
# skip all hosts.
- name: Write the configuration for Kubernetes
  ansible.builtin.include_tasks: manifest.yml
  when: not __fluent_bit_on_hosts

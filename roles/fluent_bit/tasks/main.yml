---
- name: Fail if a removed variable is set
  custodes.security_dr._call:
    on_controller: inputs.selection.check_role

# The includes are dynamic, so that Ansible prints no task that a host does not need. Also, indices.yml and manifest.yml
# use run_once. If a `when` condition on the role skipped the first host, Ansible would skip imported tasks for all hosts.

# Ansible does not keep the order of these files if the hosts need different ones.
- name: Check the service, and prepare the package, the indices and the timer
  ansible.builtin.include_tasks: "{{ __fluent_bit_preparation }}"
  loop: "{{ __fluent_bit_preparations | selectattr('is_needed') | map(attribute='file') | list }}"
  loop_control:
    loop_var: __fluent_bit_preparation
  vars:
    __fluent_bit_preparations:
      # Its risk must come before every change, also before the package.
      - file: find_service.yml
        is_needed: "{{ __fluent_bit_on_hosts and fluent_bit_state == 'present' }}"
      - file: install.yml
        is_needed: "{{ __fluent_bit_on_hosts and fluent_bit_install | bool and fluent_bit_state == 'present' }}"
      # The first line would create an index with the default mapping.
      - file: indices.yml
        is_needed: "{{ fluent_bit_indices | length > 0 and fluent_bit_state == 'present' }}"
      - file: find_timer.yml
        is_needed: "{{ __fluent_bit_on_hosts and not __fluent_bit_needs_timer }}"

- name: Configure or remove Fluent Bit, on the host or for Kubernetes
  ansible.builtin.include_tasks: "{{ __fluent_bit_host_tasks if __fluent_bit_on_hosts else 'manifest.yml' }}"
  vars:
    __fluent_bit_host_tasks: "{{ 'check.yml' if ansible_check_mode else 'configure.yml' }}"

- name: Fail if a part of the pipeline is not done
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

---
# Verify log delivery: log one line on every host, and search for it in every log backend.
#
#   ansible-playbook -i inventory custodes.security_dr.prove_log_pipeline
#
# With -e log_pipeline_since=4h, it also accounts for every line of that period, and offers to send the missing ones.
# With -e log_pipeline_collect=FILE too, it only collects those lines from the hosts' local copies.
# With -e fluent_bit_kubernetes=NAMESPACE, a temporary pod on each node logs the line, and the controller queries the backends.
#
# Its variables are in docs/reference/playbook-variables.md#prove_log_pipeline. See docs/guides/logs.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: prove_log_pipeline
        optional: true
        allow_tags: true
        any_host_in: ["{{ 'localhost' if hostvars['localhost'].fluent_bit_kubernetes | default('') else log_pipeline_hosts | default('all') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Verify log delivery
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ ('localhost' if fluent_bit_kubernetes | default(hostvars['localhost'].fluent_bit_kubernetes) | default('')
    else log_pipeline_hosts | default(hostvars['localhost'].log_pipeline_hosts) | default('all')) | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  vars:
    __log_pipeline_query_host: "{{ log_pipeline_query_host | default('localhost') }}"
    __log_pipeline_tasks: "{{ lookup('custodes.security_dr._call', 'logs.backends.choose_proof_tasks', __log_pipeline_query_host) }}"
  tasks:
    - name: Choose the way of the proof
      ansible.builtin.include_tasks: "tasks/{{ __log_pipeline_tasks }}.yml"

    - name: Show the result, and offer to send the missing lines
      custodes.security_dr._call:
        on_controller: logs.proof.show_result
      run_once: true # noqa: run-once[task]
      register: __log_proof_decision
      when: __log_pipeline_tasks in ['prove_logs_directly', 'prove_logs_through_host']

    - name: Refill the backends that lack lines, if the operator agrees
      ansible.builtin.include_tasks: "tasks/{{ __log_proof_decision.tasks }}.yml"
      when: __log_proof_decision.tasks is defined

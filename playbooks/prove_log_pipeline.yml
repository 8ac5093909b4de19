---
# Verify log delivery: log one line on every host, and search for it in every log backend.
#
#   ansible-playbook -i inventory custodes.security_dr.prove_log_pipeline
#
# The searches follow from fluent_bit_primary and fluent_bit_secondary. These variables are optional:
#
# Its variables are in docs/reference/playbook-variables.md#prove_log_pipeline.
#
# With -e fluent_bit_kubernetes=NAMESPACE, a temporary pod on each node logs the line, and the controller queries the backends.
#
#
# The playbook writes one log line per host, and changes nothing else. If a line is missing, see docs/guides/logs.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._check_selection:
        playbook: prove_log_pipeline
        allow_tags: true
        any_host_in: ["{{ 'localhost' if hostvars['localhost'].fluent_bit_kubernetes | default('') else log_pipeline_hosts | default('all') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Verify log delivery from each host
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ '!all' if fluent_bit_kubernetes | default(hostvars['localhost'].fluent_bit_kubernetes) | default('')
    else log_pipeline_hosts | default(hostvars['localhost'].log_pipeline_hosts) | default('all') }}
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  vars:
    __log_pipeline_query_host: "{{ log_pipeline_query_host | default(lookup('custodes.security_dr.renamed', 'log_pipeline_query_host', default='localhost')) }}"
    __log_pipeline_searches: "{{ lookup('custodes.security_dr._log_backends', 'searches', query_host=__log_pipeline_query_host) }}"
  tasks:
    - name: Fail if the settings do not describe two backends to search
      ansible.builtin.fail:
        msg: "Cannot verify log delivery. {{ __log_pipeline_searches.problem }} Nothing was changed."
      when: __log_pipeline_searches.problem | length > 0

    - name: Log a marker line
      custodes.security_dr.log_marker:
        file: "{{ log_pipeline_marker_file | default(omit, true) }}"
        format: "{{ log_pipeline_marker_format | default('plain') }}"
      register: __log_pipeline_marker
      # Writing a test line does not count as a change to the host.
      changed_when: false

    # In check mode, there is no marker, and log_marker_info only checks that it can search.
    - name: Search for the marker line in every backend
      custodes.security_dr.log_marker_info:
        marker: "{{ __log_pipeline_marker.marker | default(omit) }}"
        since: "{{ __log_pipeline_marker.time | default(omit) }}"
        backends: "{{ __log_pipeline_searches.value }}"
        wait: "{{ log_pipeline_wait | default(30) }}"
      delegate_to: "{{ __log_pipeline_query_host }}"
      become: false
      register: __log_pipeline_result

    - name: Show the delivery time for each backend
      ansible.builtin.debug:
        msg: "{{ __log_pipeline_result.summary }}"

- name: Verify log delivery from each Kubernetes node
  hosts: "{{ 'localhost' if fluent_bit_kubernetes | default(hostvars['localhost'].fluent_bit_kubernetes) | default('') else '!all' }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Log a marker line on each node, and search for it in every backend
      custodes.security_dr._log_pods:
        step: prove
        namespace: "{{ fluent_bit_kubernetes | string }}"
        nodes: "{{ log_pipeline_nodes | default('') }}"
        wait: "{{ log_pipeline_wait | default(30) }}"

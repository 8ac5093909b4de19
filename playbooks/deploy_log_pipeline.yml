---
# Ship all logs from every host to two backends, and verify delivery.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_log_pipeline
#
# At the end, playbooks/prove_log_pipeline.yml logs one line on every host, and searches for it in every backend. See docs/guides/logs.md.
#
# With -e fluent_bit_kubernetes=NAMESPACE, the playbook contacts no host. It configures Fluent Bit's Helm chart, and verifies
# delivery if the chart is installed. With only fluent_bit_manifest, it writes a ConfigMap, and skips verification.
#
# With -e fluent_bit_state=absent, the playbook removes the pipeline and skips verification.
#
# All other options: roles/fluent_bit/defaults/main.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_log_pipeline
        optional: true
        allow_tags: true
        any_host_in: ["{{ 'localhost' if __log_pipeline_in_pods else log_pipeline_hosts | default('all') }}"]
      vars:
        __log_pipeline_in_pods: "{{ hostvars['localhost'].fluent_bit_kubernetes | default('') or hostvars['localhost'].fluent_bit_manifest | default('') }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: End if a site.yml selects nothing of this playbook
      ansible.builtin.meta: end_play
      when: __custodes_start.is_left_out | default(false)
      tags: always

    # The lookup adds the note, which has a command.
    - name: Find the backends that the recovery kit lacks
      ansible.builtin.set_fact:
        __log_pipeline_not_in_kit: "{{ lookup('custodes.security_dr._call', 'logs.audit_sources.advise_on_kit') }}"
      run_once: true # noqa: run-once[task]
      when: fluent_bit_state | default('present') != 'absent'

- name: Deploy the log pipeline
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ ('localhost' if fluent_bit_manifest | default(hostvars['localhost'].fluent_bit_manifest) | default('')
    or fluent_bit_kubernetes | default(hostvars['localhost'].fluent_bit_kubernetes) | default('')
    else log_pipeline_hosts | default(hostvars['localhost'].log_pipeline_hosts) | default('all')) | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: "{{ not fluent_bit_manifest | default('') and not fluent_bit_kubernetes | default('') }}"
  vars:
    __log_pipeline_query_host: "{{ log_pipeline_query_host | default('localhost') }}"
    __log_pipeline_searches: "{{ lookup('custodes.security_dr._call', 'logs.backends.list_searches', query_host=__log_pipeline_query_host) }}"
    __log_pipeline_verifies_hosts: "{{ fluent_bit_state != 'absent' and not fluent_bit_manifest and not fluent_bit_kubernetes }}"
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
      when: not fluent_bit_manifest and not fluent_bit_kubernetes
  tasks:
    - name: Fail if the settings do not describe two backends to search
      ansible.builtin.fail:
        msg: "Cannot verify log delivery. {{ __log_pipeline_searches.problem }} Nothing was changed."
      when: __log_pipeline_verifies_hosts and __log_pipeline_searches.problem | length > 0

    - name: Check that an input can take the marker line
      custodes.security_dr._call:
        on_host: logs.tasks.plan_marker
        inputs: "{{ fluent_bit_inputs }}"
        file: "{{ log_pipeline_marker_file | default(omit, true) }}"
      when: __log_pipeline_verifies_hosts

    - name: Configure Fluent Bit
      ansible.builtin.import_role:
        name: custodes.security_dr.fluent_bit
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Verify log delivery
  ansible.builtin.import_playbook: prove_log_pipeline.yml
  when: >-
    hostvars['localhost'].__fluent_bit_applied.is_installed | default(false)
    or fluent_bit_state | default('present') != 'absent' and not fluent_bit_manifest | default('') and not fluent_bit_kubernetes | default('')

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

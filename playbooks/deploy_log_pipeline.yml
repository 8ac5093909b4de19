---
# Ship all logs from every host to two backends, and verify delivery.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_log_pipeline -e @log-backends.yml
#
# At the end, playbooks/prove_log_pipeline.yml logs one line on every host, and searches for it in every backend. The
# header of that file describes the log_pipeline_* variables. You must set log_pipeline_backends.
#
# If fluent_bit_manifest is set, the playbook only writes the ConfigMap for Kubernetes. It contacts no host, and skips verification.
#
# With -e fluent_bit_state=absent, the playbook removes the pipeline and skips verification.
#
# All other options: roles/fluent_bit/defaults/main.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        allow_tags: true
        any_host_in: ["{{ 'localhost' if hostvars['localhost'].fluent_bit_manifest | default('') else log_pipeline_hosts | default('all') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

- name: Deploy the log pipeline
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ 'localhost' if fluent_bit_manifest | default(hostvars['localhost'].fluent_bit_manifest) | default('')
    else log_pipeline_hosts | default(hostvars['localhost'].log_pipeline_hosts) | default('all') }}
  strategy: ansible.builtin.linear
  become: "{{ not fluent_bit_manifest | default('') }}"
  pre_tasks:
    - name: Check that log delivery can be verified
      ansible.builtin.assert:
        that: log_pipeline_backends | default([]) | length >= 2
        fail_msg: >-
          Set log_pipeline_backends to a list of at least two backends, in the format of the backends option of the log_marker_info module.
          The playbook searches these backends to verify log delivery. Nothing was changed.
        quiet: true
      when: fluent_bit_state | default('present') != 'absent' and not fluent_bit_manifest | default('')
  roles:
    - role: custodes.security_dr.fluent_bit

- name: Verify log delivery
  ansible.builtin.import_playbook: prove_log_pipeline.yml
  when: fluent_bit_state | default('present') != 'absent' and not fluent_bit_manifest | default('')

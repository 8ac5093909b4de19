---
# Show which hosts are clean, have findings, or are blind. Changes nothing on a host.
#
#   ansible-playbook -i inventory custodes.security_dr.assess_hosts --forks 40
#
# See docs/reference/host-assessment.md.
#
# host_detection_hosts  Host pattern. Default: all.
# host_detection_since  Start of a period, such as 4h or 2026-11-24T02:00:00Z. Adds the ended findings, and the times without a scan.
# host_detection_fail_on  Set to `blind` or `findings` to fail the run on that verdict or a worse one, for CI. Default: never.
# host_detection_assess_directory  Directory for host-assessment.html and host-assessment.json. Default: the working directory.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        any_host_in: ["{{ host_detection_hosts | default('all') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

- name: Assess the hosts
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: "{{ host_detection_hosts | default(hostvars['localhost'].host_detection_hosts) | default('all') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the settings
      custodes.security_dr._fleet:
        step: plan_assessment
        settings:
          hosts: "{{ host_detection_hosts | default('all') }}"
          since: "{{ host_detection_since | default('') }}"
          fail_on: "{{ host_detection_fail_on | default('never', true) }}"
          directory: "{{ host_detection_assess_directory | default('.', true) | custodes.security_dr.controller_path }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __host_detection_assessment

    - name: Read the state of the scanner and its findings
      custodes.security_dr._host_detection:
        step: describe
        request: "{{ {'start': __host_detection_assessment.settings.start} }}"
      become: true
      register: __host_detection_reply
      # A host that fails or hangs is blind, and must not hold up the others.
      timeout: 60
      ignore_errors: true
      ignore_unreachable: true

    - name: Show the assessment
      custodes.security_dr._fleet:
        step: show_assessment
        settings: "{{ __host_detection_assessment.settings }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]

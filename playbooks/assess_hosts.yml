---
# Show which hosts are clean, have findings, or are blind. Changes nothing on a host.
#
#   ansible-playbook -i inventory custodes.security_dr.assess_hosts --forks 40
#
# See docs/reference/host-assessment.md.
#
# Its variables are in docs/reference/playbook-variables.md#assess_hosts.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: assess_hosts
        preload: [detection.replies.describe]
        any_host_in: ["{{ host_detection_hosts | default('all') }}"]
        optional: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Assess the hosts
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ host_detection_hosts | default(hostvars['localhost'].host_detection_hosts) | default('all')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Read the state of the scanner and its findings
      custodes.security_dr._call:
        on_controller: detection.replies.describe
      become: true
      register: __host_detection_reply
      # A host that fails or hangs is blind, and must not hold up the others.
      timeout: 60
      ignore_errors: true
      ignore_unreachable: true

    - name: Show the assessment
      custodes.security_dr._call:
        on_controller: detection.fleet.show_assessment
      delegate_to: localhost
      run_once: true # noqa: run-once[task]

---
# Deploy host detection on every host, in batches.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_host_detection --forks 40
#
# The first batch is a single sound host. If the change fails on too many hosts, the playbook prints the batch summary and stops.
# Hosts that were unreachable or broken from the start fail only at the end. To continue with the remaining hosts, add:
# --limit @host-detection-rollout/unfinished
#
# Set these variables with -e or -e @FILE. Only host_detection_hosts can also be set in the inventory.
#
# Its variables are in docs/reference/playbook-variables.md#deploy_host_detection.
#
# All other options are in roles/host_detection/defaults/main.yml. To remove host detection, set
# host_detection_state=absent with -e. For alerts and large fleets, see docs/guides/host-detection.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_host_detection
        optional: true
        preload: [detection.hosts.check, inputs.texts.duration]
        allow_tags: true
        any_host_in: ["{{ host_detection_hosts | default('all') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Accept findings
  hosts: "{{ (__host_detection_pattern if host_detection_accept is defined else '!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  vars: &shared
    __host_detection_directory: "{{ host_detection_rollout_directory | default('host-detection-rollout') | custodes.security_dr.controller_path }}"
    # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
    __host_detection_pattern: "{{ host_detection_hosts | default(hostvars['localhost'].host_detection_hosts) | default('all') }}"
  tasks:
    - name: Check the IDs
      custodes.security_dr._call:
        on_controller: detection.fleet.plan_acceptance
        ids: "{{ host_detection_accept }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __host_detection_acceptance

    - name: Accept the findings on the hosts that have them
      custodes.security_dr._call:
        on_controller: detection.replies.accept
        arguments: "{{ __host_detection_acceptance.settings }}"
      become: true
      register: __host_detection_reply
      timeout: 400
      ignore_errors: true
      ignore_unreachable: true

    - name: Show the hosts that have accepted the findings
      custodes.security_dr._call:
        on_controller: detection.fleet.show_acceptance
        ids: "{{ __host_detection_acceptance.settings.ids }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]

- name: Check the hosts
  hosts: "{{ ('!all' if host_detection_accept is defined else __host_detection_pattern) | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  vars: *shared
  tasks:
    - name: Check each host # noqa: ignore-errors
      ansible.builtin.import_role:
        name: custodes.security_dr.host_detection
        tasks_from: check.yml
      become: true
      # A host that fails or hangs must not hold up the others.
      timeout: 60
      ignore_errors: true
      ignore_unreachable: true

    - name: Leave the finished and the broken hosts out of the batches
      custodes.security_dr._call:
        on_controller: detection.rollouts.plan
        directory: "{{ __host_detection_directory }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __host_detection_plan

    - name: Keep the plan for the next plays
      ansible.builtin.set_fact:
        __host_detection_plays: "{{ __host_detection_plan.plays }}"
      delegate_to: localhost
      delegate_facts: true
      run_once: true # noqa: run-once[task]

- name: Deploy host detection
  hosts: >-
    {{ ('!all' if host_detection_accept is defined else hostvars['localhost']['__host_detection_plays'].deploy | default(__host_detection_pattern))
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  vars: *shared
  strategy: ansible.builtin.linear
  serial: "{{ host_detection_batches | default(hostvars['localhost']['__host_detection_plays'].batches) | default(1) }}"
  max_fail_percentage: &limit "{{ host_detection_max_fail_percentage | default(10) }}"
  gather_facts: false
  become: true
  # The batch summary must be printed before the rollout stops. Errors are therefore ignored until the last task, which fails the affected hosts.
  ignore_unreachable: true
  tasks:
    - name: Install host detection, and save the error if it fails
      block:
        - name: Install host detection
          ansible.builtin.import_role:
            name: custodes.security_dr.host_detection
          # A batch waits for its slowest host, so the check of each host has chosen a limit.
          timeout: "{{ __host_detection_result.time_limit | default(600) }}"
      rescue:
        - name: Save the installation error
          ansible.builtin.set_fact:
            __host_detection_result: "{{ {'failed': true, 'msg': ansible_failed_result.msg | default('')} }}"

    - name: Add the batch to the summary, and show the progress
      custodes.security_dr._call:
        on_controller: detection.rollouts.add_batch
        directory: "{{ __host_detection_directory }}"
        max_fail_percentage: *limit
      run_once: true
      register: __host_detection_summary

    - name: Report the error of each failed or unreachable host
      ansible.builtin.fail:
        msg: "{{ __host_detection_summary.reasons[inventory_hostname] }}"
      when: inventory_hostname in __host_detection_summary.reasons

- name: Report the hosts that were unreachable or broken from the start
  hosts: "{{ hostvars['localhost']['__host_detection_plays'].report | default('!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Fail for each host that is still not done
      ansible.builtin.fail:
        msg: "{{ __host_detection_plan.broken[inventory_hostname] }}"
      when: __host_detection_result is failed or __host_detection_result is unreachable

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

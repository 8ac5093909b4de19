---
# Predict who would be paged for each failure of the security infrastructure. Changes nothing, and needs no inventory.
#
#   ansible-playbook custodes.security_dr.assess_monitoring -e monitoring_prometheus=https://mon-1:9090
#
# See docs/reference/monitoring-assessment.md.
#
# Its variables are in docs/reference/playbook-variables.md#assess_monitoring.
- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: assess_monitoring
        any_host_in: [localhost]
        optional: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the host that runs promtool
      custodes.security_dr._call:
        on_controller: monitoring.assessment.choose_assessor
        hosts: "{{ query('ansible.builtin.inventory_hostnames', *__monitoring_patterns) | select('in', ansible_play_hosts) | list }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __monitoring_assessor
      when: not __custodes_start.is_left_out | default(false)
      vars:
        __monitoring_patterns: >-
          {{ monitoring_hosts | default(groups.prometheus) | default('!all', true) | custodes.security_dr._call('inputs.hosts.patterns') }}

- name: Assess the monitoring
  hosts: "{{ hostvars['localhost'].__monitoring_assessor.host | default('localhost') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Assess the monitoring
      ansible.builtin.import_tasks: tasks/assess_monitoring.yml

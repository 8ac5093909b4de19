---
# Send a test alert to every receiver of every Alertmanager instance. This pages people, so the playbook asks first.
#
#   ansible-playbook -i inventory custodes.security_dr.test_alert_delivery
#   ansible-playbook custodes.security_dr.test_alert_delivery -e monitoring_prometheus=https://mon-1:9090
#
# Its variables are in docs/reference/playbook-variables.md#test_alert_delivery.
#
# With --check, the playbook only lists the receivers. See docs/guides/monitoring.md#prove-a-receiver.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  vars: &places
    # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
    __alert_delivery_in_pods: "{{ monitoring_kubernetes | default(hostvars['localhost'].monitoring_kubernetes) | default('') is truthy }}"
    __alert_delivery_has_address: >-
      {{ (monitoring_prometheus | default(hostvars['localhost'].monitoring_prometheus) | default('')
      or monitoring_alertmanager | default(hostvars['localhost'].monitoring_alertmanager) | default('')) is truthy }}
    __alert_delivery_group: >-
      {{ monitoring_alertmanager_hosts | default(hostvars['localhost'].monitoring_alertmanager_hosts)
      | default('alertmanager' if groups.alertmanager | default([]) else '') }}
    # Without hosts of Alertmanager, the test finds the servers as the assessment does.
    __alert_delivery_finder: "{{ 'localhost' if __alert_delivery_has_address | bool else groups.prometheus[0] | default('alertmanager') }}"
    __alert_delivery_hosts: "{{ 'localhost' if __alert_delivery_in_pods | bool else __alert_delivery_group or __alert_delivery_finder }}"
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: test_alert_delivery
        any_host_in:
          - "{{ __alert_delivery_hosts }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Test the delivery from each Alertmanager
  hosts: "{{ __alert_delivery_hosts | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    <<: *places
    __alert_delivery_listed: "{{ __alert_delivery_pods.urls | default(__alert_delivery_found.urls) | default([]) }}"
    __alert_delivery_urls: "{{ __alert_delivery_listed or [alertmanager_routes_url | default('http://127.0.0.1:9093')] }}"
    __alert_delivery_pods_ca: "{{ monitoring_ca_cert | default('', true) | custodes.security_dr.controller_path if __alert_delivery_in_pods | bool else '' }}"
    __alert_delivery_login: >-
      {{ __alert_delivery_urls[item] | custodes.security_dr._call('monitoring.login.choose_for_delivery_test',
      __alert_delivery_pods if __alert_delivery_in_pods | bool else __alert_delivery_found,
      monitoring_username | default(''), monitoring_password | default(monitoring_rules_password) | default('')) }}
    __alert_delivery_arguments:
      kubernetes: "{{ __alert_delivery_pods.kubernetes | default(omit) }}"
      ca_cert: "{{ __alert_delivery_found.ca_cert | default('') or alertmanager_routes_ca_cert | default('') or __alert_delivery_pods_ca or omit }}"
      ca_pem: "{{ __alert_delivery_found.ca_pem | default('') }}"
      url_username: "{{ __alert_delivery_login.url_username | default(omit) }}"
      url_password: "{{ __alert_delivery_login.url_password | default(omit) }}"
      receivers: "{{ alert_delivery_receivers | default([]) }}"
      skip: "{{ alert_delivery_skip | default([]) }}"
      verify: "{{ alert_delivery_verify | default([]) }}"
      peer_timeout: "{{ alert_delivery_peer_timeout | default(15) }}"
  tasks:
    - name: Find the login of the monitoring
      ansible.builtin.import_tasks: tasks/read_monitoring_login.yml
      run_once: true # noqa: run-once[task]

    - name: List the pods of Alertmanager
      custodes.security_dr._call:
        on_controller: monitoring.pods.list_alertmanagers
        kubernetes: "{{ monitoring_kubernetes }}"
      when: monitoring_kubernetes | default('') is truthy
      register: __alert_delivery_pods

    - name: Find the Alertmanagers
      custodes.security_dr._call:
        on_controller: monitoring.assessment.list_alertmanagers
      when: not __alert_delivery_in_pods | bool and not __alert_delivery_group
      register: __alert_delivery_found

    # The loops count, because an item would show a password in the address.
    - name: List the receivers
      custodes.security_dr._call:
        on_host: monitoring.alertmanager.tasks.verify_delivery
        arguments: "{{ __alert_delivery_arguments }}"
        url: "{{ __alert_delivery_urls[item] }}"
      loop: "{{ range(__alert_delivery_urls | length) | list }}"
      loop_control:
        label: "{{ __alert_delivery_listed[item] | default(inventory_hostname) }}"
      check_mode: true
      changed_when: false
      register: __alert_delivery_plan

    - name: Show the receivers
      ansible.builtin.debug:
        msg: "{{ __alert_delivery_plan.results | map(attribute='summary') | flatten | unique }}"

    - name: Send the test alerts after confirmation
      when: not ansible_check_mode
      block:
        - name: Ask for confirmation
          custodes.security_dr._call:
            on_controller: terminal.remarks.confirm
            name: test_page
            text: Each instance sends one test alert for each planned receiver. This pages people.
          when: not alert_delivery_confirm | default(false) | bool

        - name: Send a test alert to each receiver
          custodes.security_dr._call:
            on_host: monitoring.alertmanager.tasks.verify_delivery
            arguments: "{{ __alert_delivery_arguments }}"
            url: "{{ __alert_delivery_urls[item] }}"
          loop: "{{ range(__alert_delivery_urls | length) | list }}"
          loop_control:
            label: "{{ __alert_delivery_listed[item] | default(inventory_hostname) }}"
          register: __alert_delivery_result
      always:
        - name: Show the result for each receiver
          ansible.builtin.debug:
            msg: "{{ __alert_delivery_result.results[item].summary | default([]) }}"
          loop: "{{ range(__alert_delivery_result.results | default([]) | length) | list }}"
          loop_control:
            label: "{{ __alert_delivery_listed[item] | default(inventory_hostname) }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

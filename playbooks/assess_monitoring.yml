---
# Predict who would be paged for each failure of the security infrastructure. Changes nothing, and needs no inventory.
#
#   ansible-playbook custodes.security_dr.assess_monitoring -e monitoring_prometheus=https://mon-1:9090
#
# See docs/reference/monitoring-assessment.md.
#
# monitoring_prometheus  Address of a Prometheus, or a list. Default: the Prometheus on the first host of the group prometheus.
# monitoring_kubernetes  NAMESPACE or NAMESPACE/NAME of a Prometheus resource, in kubectl's current context.
# monitoring_kubernetes_ignore  Workloads that need no alerts, each as NAMESPACE or NAMESPACE/NAME.
# monitoring_alertmanager  Addresses of the Alertmanagers, if those in prometheus.yml do not work from here or need the login.
# monitoring_ca_cert  CA certificates on the controller. Default: the system's.
# monitoring_username  User for basic authentication.
# monitoring_password  Password for basic authentication.
# monitoring_assess_skip  Rows to omit, such as grafana_down.
# monitoring_assess_fail_on  Set to `nobody`, `unknown` or `late` to fail the run on that verdict or a worse one, for CI. Default: never.
# monitoring_assess_directory  Directory for monitoring-assessment.html and monitoring-assessment.json. Default: the working directory.
- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

    - name: Choose the host that runs promtool
      custodes.security_dr._monitoring_assessment:
        step: choose_host
        settings:
          prometheus: "{{ hostvars['localhost'].monitoring_prometheus | default('', true) }}"
          kubernetes: "{{ hostvars['localhost'].monitoring_kubernetes | default('', true) }}"
          promtool: "{{ hostvars['localhost'].monitoring_rules_promtool | default('promtool', true) }}"
          hosts: "{{ query('ansible.builtin.inventory_hostnames', __monitoring_pattern) | select('in', ansible_play_hosts) | list }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __monitoring_assessor
      vars:
        __monitoring_pattern: "{{ [monitoring_hosts | default(groups.prometheus) | default('!all', true)] | flatten | join(',') }}"

- name: Assess the monitoring
  hosts: "{{ hostvars['localhost'].__monitoring_assessor.host | default('localhost') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Assess the monitoring
      ansible.builtin.import_tasks: tasks/assess_monitoring.yml

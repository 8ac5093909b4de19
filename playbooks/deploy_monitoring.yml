---
# Install the alert rules for the security infrastructure, and route the alerts to on-call.
# Also install a dead man's switch on a separate host, and assess who would be paged. An existing stack needs no variables.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_monitoring
#
# The playbook configures the inventory groups prometheus (a primary and a secondary server), alertmanager, watchdog and vault_canary.
# With monitoring_rules_install, the groups also give the targets, and each host gets node_exporter. See docs/guides/monitoring.md.
# If your groups have other names, set monitoring_hosts, monitoring_alertmanager_hosts, monitoring_watchdog_hosts and monitoring_canary_hosts with -e.
#
# Its variables are in docs/reference/playbook-variables.md#deploy_monitoring.
#
# With monitoring_rules_kubernetes_manifest alone, the playbook writes all rules as a PrometheusRule, and discovers nothing.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  vars: &shared
    # Ansible warns about a pattern that names no group and no host.
    __monitoring_names: "{{ groups | list + groups.all }}"
    # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
    __monitoring_patterns:
      alertmanager: >-
        {{ monitoring_alertmanager_hosts | default(hostvars['localhost'].monitoring_alertmanager_hosts)
        | default('alertmanager' if 'alertmanager' in __monitoring_names else '!all') }}
      prometheus: >-
        {{ monitoring_hosts | default(hostvars['localhost'].monitoring_hosts)
        | default('prometheus' if 'prometheus' in __monitoring_names else '!all') }}
      watchdog: >-
        {{ monitoring_watchdog_hosts | default(hostvars['localhost'].monitoring_watchdog_hosts)
        | default('watchdog' if 'watchdog' in __monitoring_names else '!all') }}
      vault_canary: >-
        {{ monitoring_canary_hosts | default(hostvars['localhost'].monitoring_canary_hosts)
        | default('vault_canary' if 'vault_canary' in __monitoring_names else '!all') }}
    __monitoring_servers: >-
      {{ query('ansible.builtin.inventory_hostnames', *__monitoring_patterns.prometheus | custodes.security_dr._call('inputs.hosts.patterns')) }}
    __monitoring_hosts: "{{ __monitoring_patterns.values() | reject('eq', '!all') | flatten | custodes.security_dr._call('inputs.hosts.patterns') }}"
    __monitoring_pods: >-
      {{ hostvars['localhost'].monitoring_kubernetes | default(hostvars['localhost'].monitoring_rules_kubernetes_manifest, true) | default('') }}
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_monitoring
        optional: true
        allow_tags: true
        any_host_in:
          - "{{ 'localhost' if __monitoring_pods else __monitoring_hosts | default(__monitoring_patterns, true) | join(',') }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: End if a site.yml selects nothing of this playbook
      ansible.builtin.meta: end_play
      when: __custodes_start.is_left_out | default(false)
      tags: always

    # Otherwise, a run with only Alertmanagers and without receivers would succeed, and do nothing.
    - name: Allow existing routes if the run installs alerts
      ansible.builtin.set_fact:
        __alertmanager_routes_optional: "{{ __monitoring_servers | intersect(ansible_play_hosts) | length > 0 }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

    - name: Find the hosts that need node_exporter
      custodes.security_dr._call:
        on_controller: inputs.derivation.list_exporter_hosts
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __monitoring_exporters
      tags: always

    - name: Keep those hosts for the next play
      ansible.builtin.set_fact:
        __monitoring_exporter_hosts: "{{ __monitoring_exporters.hosts }}"
      delegate_to: localhost
      delegate_facts: true
      run_once: true # noqa: run-once[task]
      tags: always

- name: Install node_exporter on the hosts that become targets
  hosts: "{{ hostvars['localhost'].__monitoring_exporter_hosts | default('!all', true) | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  pre_tasks: &begin
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  tasks:
    - name: Install node_exporter
      ansible.builtin.import_role:
        name: custodes.security_dr.monitoring_rules
        tasks_from: node_exporter
  post_tasks: &end
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Configure the receivers and routes of each Alertmanager
  hosts: "{{ __monitoring_patterns.alertmanager | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  # Update one server at a time, so that the other server keeps sending alerts.
  serial: 1
  gather_facts: false
  vars: *shared
  pre_tasks: *begin
  tasks:
    - name: Configure Alertmanager
      ansible.builtin.import_role:
        name: custodes.security_dr.alertmanager_routes
      vars:
        __alertmanager_routes_may_wait: true
  post_tasks: *end

- name: Install the alerts on each Prometheus
  hosts: "{{ __monitoring_patterns.prometheus | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  # Update one server at a time, so that the other server keeps monitoring.
  serial: 1
  gather_facts: false
  vars:
    <<: *shared
    # A later play installs the canary, so Prometheus may not have its metrics yet.
    __monitoring_rules_planned_components: >-
      {{ ['vault_canary'] if query('ansible.builtin.inventory_hostnames', *__monitoring_patterns.vault_canary
      | custodes.security_dr._call('inputs.hosts.patterns')) else [] }}
  pre_tasks: *begin
  tasks:
    - name: Configure Prometheus
      ansible.builtin.import_role:
        name: custodes.security_dr.monitoring_rules
      vars:
        __monitoring_rules_may_wait: true

    - name: Keep the path of promtool for the assessment
      ansible.builtin.set_fact:
        __monitoring_promtool: "{{ monitoring_rules_promtool }}"
  post_tasks: *end

- name: Install the watchdog on a separate host
  hosts: "{{ __monitoring_patterns.watchdog | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  vars: *shared
  pre_tasks: *begin
  roles:
    - role: custodes.security_dr.watchdog
  post_tasks: *end

# Only now do all clients have the login and the CA. Prometheus restarts first, so that Alertmanager lacks the heartbeat for a shorter time.
- name: Let each Prometheus demand the login
  hosts: "{{ __monitoring_patterns.prometheus | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  serial: 1
  gather_facts: false
  vars: *shared
  tasks:
    - name: Set the arguments of Prometheus
      ansible.builtin.include_role:
        name: custodes.security_dr.monitoring_rules
        tasks_from: arguments
      when: monitoring_rules_install | default(false) | bool

- name: Let each Alertmanager demand the login
  hosts: "{{ __monitoring_patterns.alertmanager | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  serial: 1
  gather_facts: false
  vars: *shared
  tasks:
    - name: Set the arguments of Alertmanager
      ansible.builtin.include_role:
        name: custodes.security_dr.alertmanager_routes
        tasks_from: arguments
      when: not __alertmanager_routes_login.demands | default(true) or __alertmanager_routes_login.awaits_tls | default(false)

- name: Write the alerts for the Prometheus Operator
  hosts: "{{ ('localhost' if __monitoring_pods or monitoring_kubernetes | default('') else '!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    <<: *shared
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Write the Kubernetes manifest
      ansible.builtin.include_role:
        name: custodes.security_dr.monitoring_rules
        tasks_from: kubernetes
      when:
        - hostvars['localhost'].monitoring_rules_kubernetes_manifest | default('') | length > 0
        - monitoring_kubernetes | default('') is falsy

    - name: Install the alerts in the cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.monitoring_rules
        tasks_from: operator
      when: monitoring_kubernetes | default('') is truthy

# This play fails if Vault is unavailable, which must not prevent the installation of the alerts.
- name: Install the Vault canary
  hosts: "{{ __monitoring_patterns.vault_canary | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  vars: *shared
  pre_tasks: *begin
  tasks:
    - name: Install the canary
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_canary
  post_tasks: *end

- name: Assess the monitoring in the cluster
  hosts: "{{ ('localhost' if __monitoring_pods or monitoring_kubernetes | default('') else '!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    <<: *shared
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Assess the monitoring in the cluster
      ansible.builtin.import_tasks: tasks/assess_monitoring.yml
      vars:
        __assess_monitoring_ends_deployment: true
      when: monitoring_kubernetes | default('') is truthy and monitoring_rules_state | default('present') == 'present'

- name: Assess the monitoring
  hosts: "{{ __monitoring_patterns.prometheus | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  vars: *shared
  tasks:
    - name: Leave out the servers that no longer have the alerts
      ansible.builtin.meta: end_host
      when: monitoring_rules_state | default('present') == 'absent'

    # In check mode, the assessment describes the servers before the changes.
    - name: Assess the monitoring
      ansible.builtin.import_tasks: tasks/assess_monitoring.yml
      vars:
        __assess_monitoring_ends_deployment: true
        monitoring_rules_promtool: "{{ __monitoring_promtool | default('promtool') }}"

- name: Report the open points and the notes that no assessment has shown
  ansible.builtin.import_playbook: plays/_end_job.yml

---
# Protects an existing cluster: creates its logins, schedules snapshots, proves one, and writes the recovery kit.
#
#   ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_store=s3://BUCKET/prod
#
# It needs the inventory group `vault`, and VAULT_ADDR, VAULT_CACERT and an administrator's token, as the command `vault` does.
# It asks for everything else before its first change. With --check, it shows the plan. See docs/guides/backups.md.
# With the group `vault_site_b`, it talks to the active site, and installs the agent on both. Run deploy_vault for site B first.
#
# Its variables are in docs/reference/playbook-variables.md#protect_vault.
#
# The variables of the roles vault_snapshot and vault_restore_test also apply. A later run keeps them: see docs/reference/backup-rules.md.

- name: Observe the cluster, and decide what to do
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  vars:
    # localhost inherits the variables of the group `all`.
    __vault_protect_sites: "{{ hostvars['localhost'].__vault_sites | default({}) }}"
    __vault_protect_groups: >-
      {{ [] if hostvars['localhost'].vault_kubernetes | default('') or hostvars['localhost'].vault_recovery_kubernetes | default({})
      else ['vault', 'vault_site_b'] | select('in', groups) }}
    __vault_protect_hosts:
      nodes: "{{ __vault_protect_groups | map('extract', groups) | flatten }}"
      agents: >-
        {{ q('ansible.builtin.inventory_hostnames', hostvars['localhost'].vault_snapshot_hosts | default(__vault_protect_groups)
        | custodes.security_dr._call('inputs.hosts.patterns') | join(',') or '!all') if __vault_protect_groups else [] }}
      testers: "{{ groups['vault_restore_test'] | default([]) }}"
      sites: "{{ __vault_protect_sites }}"
    __vault_protect_inspected: "{{ __vault_protect_hosts.nodes + __vault_protect_hosts.agents + __vault_protect_hosts.testers }}"
    __vault_protect_first: "{{ __vault_protect_hosts.nodes | first | default('localhost') }}"
    __vault_protect_wanted: "{{ hostvars[__vault_protect_first].vault_protect_state | default(vault_protect_state) | default('present', true) }}"
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: protect_vault
        optional: true
        preload: [protection.inspection.inspect_host]
        needs_nodes: true
        any_host_in: [localhost]
        all_hosts_in: "{{ ['vault', 'vault_site_b', 'vault_restore_test'] | select('in', groups) | list }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: End if a site.yml selects nothing of this playbook
      ansible.builtin.meta: end_play
      when: __custodes_start.is_left_out | default(false)
      tags: always

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        __active_site_strict: true

    - name: Read the settings of the server and of an installed agent
      custodes.security_dr._call:
        on_controller: protection.inspection.inspect_host
        python: "{{ vault_snapshot_python | default(omit) }}"
        service: "{{ vault_recovery_service | default(omit, true) }}"
        port: "{{ vault_api_addr | default('') | custodes.security_dr._call('inputs.texts.server_address') | urlsplit('port') | default(omit, true) }}"
        directories: >-
          {{ vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store') | selectattr('type', 'eq', 'filesystem')
          | map(attribute='path') }}
        tests_start: true
      become: true
      register: __vault_snapshot_inspection
      # The result has secrets. The next tasks report a failure.
      no_log: true
      ignore_errors: true
      ignore_unreachable: true
      when: inventory_hostname in __vault_protect_inspected | difference(__vault_protect_sites.record.outdated | default([]))

    # An include that no host needs runs once, so that Ansible prints one skipped line.
    - name: Repeat a failed login to show its error
      ansible.builtin.include_tasks: tasks/repeat_login.yml
      when: __vault_snapshot_inspection is unreachable
      run_once: "{{ ansible_play_hosts | map('extract', hostvars, '__vault_snapshot_inspection') | select('unreachable') | list == [] }}" # noqa: run-once[task]

    - name: Check everything, ask the questions, and create the canary and the logins
      custodes.security_dr._call:
        on_controller: protection.preparation.prepare
        arguments: "{{ __vault_protect_hosts }}"
      run_once: true # noqa: run-once[task]
      register: __vault_protect_prepared
      no_log: true
      when: __vault_protect_wanted == 'present'

    - name: End with a refusal, or remove the protection
      ansible.builtin.include_tasks: tasks/end_unprotected.yml
      vars:
        __vault_protect_ends: "{{ __vault_protect_wanted != 'present' or __vault_protect_prepared.problem | default('') | length > 0 }}"
      when: __vault_protect_ends | bool
      run_once: "{{ not __vault_protect_ends | bool }}" # noqa: run-once[task]

- name: Install the agents
  hosts: >-
    {{ (__vault_protect_plan.hosts | list if __vault_protect_plan.continues | default(false) and __vault_protect_plan.hosts else '!all')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    __vault_protect_plan: "{{ hostvars['localhost'].__vault_protect_prepared | default({}) }}"
    __vault_protect_host_plan: "{{ __vault_protect_plan.hosts[inventory_hostname] }}"
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  tasks:
    - name: Change the agents, and roll back all of them if one fails
      block:
        - name: Install your own choice of Python packages
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_snapshot
            tasks_from: python.yml
          vars:
            __vault_snapshot_needs: "{{ __vault_protect_host_plan.packages }}"
          when: __vault_protect_host_plan.packages.uses_pip
          run_once: "{{ __vault_protect_plan.hosts.values() | selectattr('packages.uses_pip') | list == [] }}" # noqa: run-once[task]

        - name: Create the login of each agent
          custodes.security_dr._call:
            on_controller: protection.agent_steps.grant
          register: __vault_snapshot_grant
          no_log: true
          # OpenBao rejects concurrent transactions on the same AppRole.
          throttle: 1

        # This also writes the site record of a host that deploy_vault has not deployed.
        - name: Install the agent, and take a snapshot that contains the logins
          custodes.security_dr._call:
            on_controller: protection.agent_steps.install
          register: __vault_snapshot_install

        - name: Restore the snapshot on a host, and make the escrow snapshot
          custodes.security_dr._call:
            on_controller: protection.agent_steps.verify
          register: __vault_snapshot_verify
      rescue:
        - name: Restore the previous configuration of the agent
          custodes.security_dr._call:
            on_controller: protection.agent_steps.roll_back

        # ansible-core 2.16 runs a rescue only on the hosts that have failed.
        - name: Fail after the rollback
          ansible.builtin.fail:
            msg: >-
              Cannot set up the snapshots: see the error above. {{ inventory_hostname }} has its previous configuration again.
              The kit holds the logins that this run has created. Fix the cause, and run the playbook again.
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Save the servers, so that the kit can rebuild them
  hosts: >-
    {{ (['localhost'] + __vault_protect_saved if __vault_protect_plan.continues | default(false) and __vault_protect_saved else '!all')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    __vault_protect_plan: "{{ hostvars['localhost'].__vault_protect_prepared | default({}) }}"
    __vault_protect_saved: "{{ __vault_protect_plan.controller.nodes + __vault_protect_plan.controller.agents }}"
  tasks:
    - name: Save the servers
      ansible.builtin.import_tasks: tasks/save_servers.yml
      vars:
        __save_servers_plan: "{{ __vault_protect_plan.controller }}"
        __save_servers_nodes: "{{ __vault_protect_plan.controller.nodes }}"
        __save_servers_agents: "{{ __vault_protect_plan.controller.agents }}"

- name: Finish on the controller
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Prove a snapshot, unless the run has ended with a plan or a removal
      when: __vault_protect_prepared.continues | default(false)
      block:
        - name: Write the CronJob, and take a snapshot that contains the logins
          ansible.builtin.include_tasks:
            file: tasks/protect_pods.yml
            apply: {connection: local}
          vars:
            ansible_python_interpreter: "{{ ansible_playbook_python }}"
          when: __vault_protect_prepared.cronjob is not none

        - name: Restore the snapshot in a sandbox, if it needs key shares
          custodes.security_dr._call:
            on_controller: protection.proof.prove
            request: "{{ __vault_protect_prepared.proof }}"
          delegate_to: "{{ __vault_protect_prepared.proof.host | default('localhost') }}"
          become: "{{ __vault_protect_prepared.proof.host | default('localhost') != 'localhost' }}"
          register: __vault_protect_proof
          no_log: true

    # This ends the job: it shows the remarks, and fails if a point is open.
    - name: Write the recovery kit, and show the result
      custodes.security_dr._call:
        on_controller: protection.summary.finish
        hosts: "{{ __vault_protect_prepared.hosts | default({}) | list }}"
        proof: "{{ __vault_protect_proof }}"

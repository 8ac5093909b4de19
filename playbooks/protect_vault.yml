---
# Protects an existing cluster: creates its logins, schedules snapshots, proves one, and writes the recovery kit.
#
#   ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_store=s3://BUCKET/prod
#
# It needs the inventory group `vault`, and VAULT_ADDR, VAULT_CACERT and an administrator's token, as the command `vault` does.
# It asks for everything else before its first change. With --check, it shows the plan. See docs/guides/backups.md.
# With the group `vault_site_b`, it talks to the active site, and installs the agent on both. Run deploy_vault for site B first.
#
# vault_store  Store for the snapshots: a URL, a dictionary, or a directory on the nodes. Default: the store of the last run.
# vault_rpo  Age of the newest snapshot that you accept. Default: 30m.
# vault_protect_prove_again  With a Shamir seal, restore a new snapshot although an earlier one is proven. Default: false.
# vault_kit_directory  Directory on the controller for the recovery kit. Default: vault-kit.
# vault_failover_command  With a second site, the command of fail_over_vault, for the kit. Default: that of the last run.
# vault_protect_vault  Connection and login options of the Vault modules. Default: the environment and ~/.vault-token.
# vault_recovery_kubernetes  StatefulSet, if Vault runs in Kubernetes. The playbook then writes a CronJob, and needs no inventory.
# vault_kit_password, vault_store_credentials, vault_protect_key_shares  Answers to the questions, for a run without a terminal.
#
# The variables of the roles vault_snapshot and vault_restore_test also apply.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      ansible.builtin.import_tasks: tasks/check_limit.yml
      tags: always
      vars:
        __check_limit_any_host_in: [localhost]
        __check_limit_all_hosts_in: "{{ ['vault', 'vault_site_b', 'vault_restore_test'] | select('in', groups) | list }}"

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        __active_site_strict: true

- name: Protect Vault
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ ['localhost', hostvars['localhost'].vault_snapshot_hosts | default([]), ['vault', 'vault_site_b', 'vault_restore_test'] | select('in', groups)]
    | flatten }}
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  vars:
    __vault_protect_sites: "{{ hostvars['localhost'].__vault_sites | default({}) }}"
    __vault_protect_groups: "{{ ['vault', 'vault_site_b'] | select('in', groups) | list }}"
    __vault_protect_nodes: >-
      {{ [] if hostvars['localhost'].vault_recovery_kubernetes | default({}) else __vault_protect_groups | map('extract', groups) | flatten }}
    __vault_protect_pattern: "{{ [hostvars['localhost'].vault_snapshot_hosts | default(__vault_protect_groups)] | flatten | join(',') }}"
    __vault_protect_hosts:
      nodes: "{{ __vault_protect_nodes }}"
      agents: "{{ q('ansible.builtin.inventory_hostnames', __vault_protect_pattern) if __vault_protect_nodes and __vault_protect_pattern else [] }}"
      testers: "{{ groups['vault_restore_test'] | default([]) }}"
    __vault_protect_stores: "{{ vault_store | default([]) | custodes.security_dr.stores('vault_store') }}"
    __vault_protect_plan: "{{ hostvars['localhost'].__vault_protect_prepared }}"
    __vault_protect_agent: "{{ __vault_protect_plan.agents[inventory_hostname] | default({}) }}"
    __vault_protect_test: "{{ __vault_protect_plan.restore_tests[inventory_hostname] | default({}) }}"
    __vault_protect_cronjob: "{{ __vault_protect_plan.cronjob if inventory_hostname == 'localhost' else {} }}"
    __vault_protect_jobs: "{{ [__vault_protect_agent, __vault_protect_test, __vault_protect_cronjob] | select | list }}"
  tasks:
    - name: Inspect the hosts
      become: true
      when: inventory_hostname in __vault_protect_hosts.values() | flatten | difference(__vault_protect_sites.record.outdated | default([]))
      block:
        # Unlike the next task, this one shows why SSH or sudo fails.
        - name: Connect as root, and gather the facts that the roles need
          ansible.builtin.setup:
            gather_subset: [min]

        - name: Read the settings of the server and of an installed agent
          custodes.security_dr.vault_protection_host_info:
            name: "{{ vault_snapshot_name | default('') }}"
            python: "{{ vault_snapshot_python | default(omit) }}"
            service: "{{ vault_recovery_service | default(omit, true) }}"
            port: "{{ vault_api_addr | default('') | custodes.security_dr.server_address | urlsplit('port') | default(omit, true) }}"
            directories: "{{ __vault_protect_stores | selectattr('type', 'eq', 'filesystem') | map(attribute='path') | list }}"
          register: __vault_protect_inspection
          no_log: true
          failed_when: false

    - name: Prepare the cluster
      when: inventory_hostname == 'localhost'
      block:
        - name: Check everything, ask the questions, and create the canary and the logins
          custodes.security_dr.vault_protection:
            step: prepare
            options: "{{ __vault_protect_hosts | combine(dict(facts='__vault_protect_inspection', extra=__vault_protect_extra, sites=__vault_protect_sites)) }}"
          vars:
            # Only -e overrides these variables of the task.
            vault_snapshot_destinations: null
            vault_snapshot_credentials: null
            vault_restore_test_credentials: null
            __vault_protect_extra:
              vault_snapshot_destinations: "{{ vault_snapshot_destinations }}"
              vault_snapshot_credentials: "{{ vault_snapshot_credentials }}"
              vault_restore_test_credentials: "{{ vault_restore_test_credentials }}"
          register: __vault_protect_prepared
          no_log: true

        # The previous task uses no_log, which would also hide its error message.
        - name: Fail if the cluster cannot be protected
          ansible.builtin.fail:
            msg: "Cannot protect the cluster. {{ __vault_protect_prepared.problem }}"
          when: __vault_protect_prepared.problem | length > 0

    - name: End after the plan
      ansible.builtin.meta: end_play
      when: not __vault_protect_plan.continues

    - name: Set the variables of the roles  # noqa: var-naming[no-jinja]
      ansible.builtin.set_fact:
        "{{ item.key }}": "{{ item.value }}"
      loop: "{{ __vault_protect_jobs | map(attribute='variables') | combine | dict2items }}"
      no_log: true

    - name: Write the site record of a host that deploy_vault has not deployed
      custodes.security_dr.vault_site_node:
        actions: [record]
        record: "{{ __vault_protect_plan.site_records[inventory_hostname] }}"
      become: true
      when: inventory_hostname in __vault_protect_plan.site_records

    - name: Change the agents, and roll back all of them if one fails
      vars:
        __vault_protect_saved: /run/custodes-previous-agent.tar
        __vault_protect_can_roll_back: >-
          {{ not ansible_check_mode and __vault_protect_agent | length > 0 and __vault_protect_inspection.host.configs.snapshot | default({}) | length > 0 }}
      block:
        # The role may replace the secret ID and destroy the previous one, so that file must stay as it is.
        - name: Save the configuration of the installed agent
          ansible.builtin.shell:
            cmd: umask 077 && tar --create --file={{ __vault_protect_saved }} --exclude=vault-secret-id etc/custodes etc/systemd/system/custodes-*
            chdir: /
          become: true
          changed_when: false
          register: __vault_protect_saving
          when: __vault_protect_can_roll_back

        - name: Install the CA certificates
          become: true
          when: __vault_protect_agent | length > 0 or __vault_protect_test | length > 0
          block:
            - name: Create the directory of the agent's configuration
              ansible.builtin.file:
                path: /etc/custodes
                state: directory
                owner: root
                group: root
                mode: "0755"

            - name: Write the CA certificates and the list of stores
              ansible.builtin.copy:
                content: "{{ item.value }}"
                dest: "{{ item.key }}"
                owner: root
                group: root
                mode: "0644"
              loop: "{{ __vault_protect_jobs | map(attribute='files', default={}) | combine | dict2items }}"
              loop_control:
                label: "{{ item.key }}"

        - name: Install the agent, and take a snapshot that contains the logins
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_snapshot
            apply: {become: true}
          vars:
            __vault_snapshot_is_requested: "{{ __vault_protect_plan.needs_snapshot }}"
          when: __vault_protect_agent | length > 0
      rescue:
        - name: Restore the previous configuration of the agent  # noqa: command-instead-of-module
          ansible.builtin.shell:
            cmd: tar --extract --preserve-permissions --file={{ __vault_protect_saved }} && systemctl daemon-reload
            chdir: /
          become: true
          changed_when: true
          when: __vault_protect_saving.rc | default(1) == 0

        - name: Fail after the rollback
          ansible.builtin.fail:
            msg: >-
              Cannot set up the snapshots: see the error above. Each agent that was installed before has its previous configuration
              again, and the kit was not changed. Fix the cause, and run the playbook again.
      always:
        - name: Remove the saved configuration
          ansible.builtin.file:
            path: "{{ __vault_protect_saved }}"
            state: absent
          become: true
          changed_when: false
          when: __vault_protect_can_roll_back

    - name: Write the CronJob, and take a snapshot that contains the logins
      ansible.builtin.include_tasks:
        file: tasks/protect_pods.yml
        apply: {connection: local}
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      when: __vault_protect_cronjob | length > 0

    - name: Schedule the restore test
      when: __vault_protect_test | length > 0
      block:
        - name: Install the restore test, and run it
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_restore_test
            apply: {become: true}
      rescue:
        - name: Keep the error until the kit is written
          ansible.builtin.set_fact:
            __vault_protect_test_error: "The restore test on {{ inventory_hostname }} failed: {{ ansible_failed_result.msg | default('see above') }}"

    - name: Inspect a stopped standby site
      ansible.builtin.import_tasks: tasks/inspect_standby.yml

- name: Prove the snapshot, and write the recovery kit
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    __vault_protect_errors: >-
      {{ groups['vault_restore_test'] | default([]) | map('extract', hostvars) | map(attribute='__vault_protect_test_error', default='') | select | list }}
  tasks:
    - name: End after the plan in check mode
      ansible.builtin.meta: end_play
      when: not __vault_protect_prepared.continues

    - name: Restore the snapshot on an isolated node
      custodes.security_dr.vault_protection:
        step: prove
        options: "{{ __vault_protect_prepared.proof }}"
      delegate_to: "{{ __vault_protect_prepared.proof.host }}"
      become: "{{ __vault_protect_prepared.proof.host != 'localhost' }}"
      register: __vault_protect_proof
      no_log: true

    - name: Write the recovery kit
      custodes.security_dr.vault_recovery_kit:
        path: "{{ __vault_protect_prepared.kit_directory }}"
        password: "{{ __vault_protect_prepared.password }}"
        cluster_id: "{{ __vault_protect_prepared.kit.cluster_id }}"
        cluster_name: "{{ __vault_protect_prepared.kit.cluster_name }}"
        variables: "{{ __vault_protect_prepared.kit.variables }}"
        hosts: "{{ __vault_protect_prepared.kit.hosts }}"
        seal: "{{ __vault_protect_prepared.kit.seal }}"
        url: "{{ __vault_protect_prepared.kit.url }}"
        audit_logs: "{{ __vault_protect_prepared.kit.audit_logs }}"
      register: __vault_protect_kit

    - name: Show the proof, the kit and the next steps
      ansible.builtin.debug:
        msg: "{{ [__vault_protect_proof.text, kit] + __vault_protect_prepared.notes + __vault_protect_kit.notes }}"
      vars:
        kit: The recovery kit is in {{ __vault_protect_kit.path }}. Keep a copy outside of Vault, and its password in another place.

    - name: Assess the cluster
      ansible.builtin.import_tasks: tasks/assess.yml
      connection: local
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
        __assess_vault: "{{ __vault_protect_prepared.connection }}"
        __assess_stores: "{{ __vault_protect_prepared.stores }}"
        __assess_rpo: "{{ __vault_protect_prepared.rpo }}"
        __assess_directory: "{{ vault_assess_directory | default('.') }}"
        __assess_fail_on: never

    - name: Fail if a restore was tried and failed
      ansible.builtin.fail:
        msg: >-
          {{ __vault_protect_errors | join(' ') or __vault_protect_proof.text }} The snapshots are scheduled, and the kit is written.
          Fix the cause, and run the playbook again.
      when: __vault_protect_proof.has_failed or __vault_protect_errors | length > 0

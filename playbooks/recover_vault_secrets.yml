---
# Restore single secrets, policies, roles and keys from a snapshot to the live cluster, and change nothing else.
#
#   ansible-playbook custodes.security_dr.recover_vault_secrets -e @recovery.yml -e @secrets.yml --ask-vault-pass -e vault_secrets_paths=secret/payments/db
#
# With --check, the playbook ends after the comparison. See docs/guides/single-secrets.md.
#
# Its variables are in docs/reference/playbook-variables.md#recover_vault_secrets.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_vault_secrets
        any_host_in: ["{{ vault_secrets_host | default('localhost') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_snapshot: "{{ vault_secrets_snapshot | default('latest') }}"

    - name: Find the active site, for the address in a recovery kit
      ansible.builtin.import_tasks: tasks/active_site.yml
      when: vault_kit_url is defined and vault_secrets_to is undefined

    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml
      when:
        - vault_secrets_to is undefined
        - vault_secrets_host is undefined and hostvars['localhost'].vault_secrets_host is undefined

- name: Restore single objects from a snapshot
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ vault_secrets_host | default(hostvars['localhost'].vault_secrets_host) | default('localhost')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    __vault_secrets_is_local: "{{ lookup('custodes.security_dr._call', 'hosts.play.is_controller') }}"
    __vault_secrets_configured: >-
      {{ vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=__vault_secrets_is_local)
      or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=__vault_secrets_is_local) }}
    __vault_secrets_source: >-
      {{ vault_secrets_snapshot | default(vault_secrets_since) | default('latest')
      | custodes.security_dr._call('inputs.stores.snapshot_source', 'vault_secrets_snapshot', __vault_secrets_configured,
      controller=__vault_secrets_is_local) }}
    __vault_secrets_stores: "{{ __vault_secrets_source.stores }}"
    __vault_secrets_node: "{{ vault_secrets_node | default({}) }}"
    __vault_secrets_directory: >-
      {{ vault_secrets_directory | default('~/vault-secrets-recovery') | custodes.security_dr.controller_path if __vault_secrets_is_local
      else vault_secrets_directory | default('~/vault-secrets-recovery') }}
    __vault_secrets_live: >-
      {{ vault_secrets_vault | default({}) | combine(__vault_pod_route | default({}))
      | custodes.security_dr._call('inputs.logins.with_token', __vault_token.user_input | default(none)) }}
    __vault_secrets_options: >-
      {{ {'key_shares': vault_key_shares | default([]) | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares')
      or __vault_secrets_shares.key_shares | default([])}
      | combine(__vault_secrets_live, __vault_secrets_node) }}
    __vault_secrets_restores: "{{ not ansible_check_mode and __vault_secrets_comparison.restorable > 0 }}"
    __vault_secrets_files: "{{ __vault_sandbox.secrets_directory | default(__vault_secrets_directory) }}"
    __vault_secrets_place: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
    __vault_secrets_defaults: >-
      {{ __vault_secrets_options | custodes.security_dr._call('inputs.paths.controller_connection') if __vault_secrets_is_local else __vault_secrets_options }}
  tasks:
    - name: Rescue secrets without a cluster
      when: vault_secrets_to is defined
      block:
        - name: Write the secrets of the snapshot to a file
          custodes.security_dr._call:
            on_controller: sandbox.rescue.write_secrets
          register: __vault_secrets_rescue

        - name: Show the file and its paths
          ansible.builtin.debug:
            msg: "{{ __vault_secrets_rescue.summary }}"

        - name: End without a comparison
          ansible.builtin.meta: end_play

    - name: Fail if the paths or the store are not set
      ansible.builtin.fail:
        msg: "Cannot compare: set vault_secrets_paths, such as secret/app/db, and vault_store. Nothing was changed."
      when: vault_secrets_paths | default([]) | length == 0 or __vault_secrets_stores | length == 0

    - name: Fail if more than one host is selected
      ansible.builtin.fail:
        msg: "Cannot compare: vault_secrets_host must be one host. Nothing was changed."
      when: ansible_play_hosts_all | length > 1

    - name: Find the pods
      ansible.builtin.import_tasks: tasks/find_pods.yml
      vars:
        __find_pods_vault: "{{ vault_secrets_vault | default({}) }}"

    # The comparison reads policies, roles and KV version 1 values, which a kit's login must not read.
    - name: Ask for a token
      ansible.builtin.import_tasks: tasks/ask_token.yml

    - name: Show where to follow the progress
      ansible.builtin.debug:
        msg: >-
          The next step restores the snapshot on an isolated node. To follow it on {{ __vault_secrets_place }}: tail -F {{ __vault_secrets_files }}/progress.txt

    - name: Ask for the key shares, until the isolated node accepts them
      custodes.security_dr._call:
        on_controller: sandbox.operations.ask_and_compare
        defaults: "{{ __vault_secrets_defaults }}"
        options: &comparison_options
          stores: "{{ __vault_secrets_stores }}"
          snapshot: "{{ __vault_secrets_source.snapshot }}"
          paths: "{{ [vault_secrets_paths] | flatten }}"
          since: "{{ vault_secrets_since | default(omit) }}"
          only_missing: "{{ vault_secrets_only_missing | default(false) }}"
          old_secrets: "{{ [vault_secrets_old_secrets | default([])] | flatten }}"
          live_secrets: "{{ [vault_secrets_live_secrets | default([])] | flatten }}"
          allow_other_cluster: "{{ vault_secrets_allow_other_cluster | default(false) }}"
          max_requests_per_second: "{{ vault_secrets_max_requests_per_second | default(omit) }}"
          directory: "{{ __vault_secrets_directory }}"
      delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
      become: "{{ true if __vault_sandbox.host is defined else omit }}"
      no_log: true
      register: __vault_secrets_shares
      when:
        - __vault_secrets_node.key_shares is not defined and vault_key_shares | default([], true) | length == 0
        - __vault_secrets_node.restored_role_id is not defined or (__vault_secrets_node.seal_options is not defined and
          __vault_secrets_node.seal_credentials is not defined)

    - name: Compare the snapshot with the live cluster
      custodes.security_dr._call:
        on_controller: sandbox.operations.compare_with_cluster
        defaults: "{{ __vault_secrets_defaults }}"
        options: *comparison_options
        compared: "{{ __vault_secrets_shares.comparison | default(omit) }}"
      delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
      become: "{{ true if __vault_sandbox.host is defined else omit }}"
      register: __vault_secrets_comparison

    - name: Write the comparison as a page
      custodes.security_dr._call:
        on_host: services.safe_files.ensure_file
        path: "{{ __vault_secrets_directory }}/comparison.html"
        content: "{{ __vault_secrets_comparison | custodes.security_dr._call('sandbox.reports.render_comparison') | b64encode }}"
        mode: "0600"
      check_mode: false
      changed_when: false
      no_log: true

    - name: Show the differences, and ask before a restore
      custodes.security_dr._call:
        on_controller: sandbox.reports.show_comparison
        result: "{{ __vault_secrets_comparison }}"
        footer: >-
          All differences are in {{ __vault_secrets_directory }}/comparison.html, and on {{ __vault_secrets_place }} in
          {{ __vault_secrets_files }}/comparison.json.
        is_plan: "{{ __vault_secrets_restores }}"
      register: __vault_secrets_answers

    - name: Restore the objects
      when: __vault_secrets_restores | bool
      block:
        - name: Ask for a password for the copies of replaced content
          custodes.security_dr.secret_prompt:
            prompt: Choose a password for the encrypted copies of the content that will be replaced
          no_log: true
          register: __vault_secrets_password
          when: vault_secrets_copy_password is not defined and __vault_secrets_comparison.replaces | length > 0

        - name: Write the objects to the live cluster, and read them back
          custodes.security_dr._call:
            on_controller: sandbox.operations.restore_to_cluster
            defaults: "{{ __vault_secrets_defaults }}"
            options:
              stores: "{{ __vault_secrets_stores }}"
              comparison_id: "{{ __vault_secrets_comparison.comparison_id }}"
              confirm: "{{ __vault_secrets_answers.confirm }}"
              confirm_grants: "{{ __vault_secrets_answers.confirm_grants }}"
              copy_password: >-
                {{ vault_secrets_copy_password | default(__vault_secrets_password.user_input) | default('', true) | string | default(omit, true) }}
              max_requests_per_second: "{{ vault_secrets_max_requests_per_second | default(omit) }}"
              directory: "{{ __vault_secrets_directory }}"
          delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
          become: "{{ true if __vault_sandbox.host is defined else omit }}"
          register: __vault_secrets_result

      always:
        - name: Add the result to the page
          custodes.security_dr._call:
            on_host: services.safe_files.ensure_file
            path: "{{ __vault_secrets_directory }}/comparison.html"
            content: >-
              {{ __vault_secrets_comparison | combine({'restore': __vault_secrets_result})
              | custodes.security_dr._call('sandbox.reports.render_comparison') | b64encode }}
            mode: "0600"
          changed_when: false
          no_log: true
          when: __vault_secrets_result.record_file is defined

        - name: Show the result and the remaining work
          custodes.security_dr._call:
            on_controller: sandbox.reports.show_restore
            result: "{{ __vault_secrets_result }}"
            footer: "Page: {{ __vault_secrets_directory }}/comparison.html"
          when: __vault_secrets_result.record_file is defined

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

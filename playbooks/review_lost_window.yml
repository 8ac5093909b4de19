---
# List what a recovery has lost, from the audit log, and withdraw the access that is valid again.
#
#   ansible-playbook -i inventory custodes.security_dr.review_lost_window --ask-vault-pass
#
# Without vault_lost_window_until, or with --check, the playbook changes nothing. See docs/guides/lost-window.md.
#
# Its variables are in docs/reference/playbook-variables.md#review_lost_window.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: review_lost_window
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Find the active site, for the address in a recovery kit
      ansible.builtin.import_tasks: tasks/active_site.yml
      when: vault_kit_url is defined

    # A node that is lost counts with its name in the inventory.
    - name: Read the host names and the audit files of the nodes
      custodes.security_dr._call:
        on_host: vault.node.log_sources.list_sources
        config_directory: "{{ fluent_bit_config_directory | default(omit) }}"
      become: true
      register: __vault_lost_window_node
      failed_when: false
      ignore_unreachable: true
      when:
        - group_names | intersect(['vault', 'vault_site_b']) | length > 0
        - "'fluent_bit_primary' in hostvars[inventory_hostname]"
        - vault_lost_window_sources is not defined and 'vault_lost_window_sources' not in hostvars['localhost']

- name: Review the lost window
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    __vault_lost_window_directory: "{{ vault_lost_window_directory | default('vault-lost-window') | custodes.security_dr.controller_path }}"
    __vault_lost_window_options: "{{ vault_lost_window_options | default({}) }}"
    __vault_lost_window_recovery: >-
      {{ vault_lost_window_recovery | default(vault_recovery_directory) | default('vault-recovery') | custodes.security_dr.controller_path }}
    __vault_lost_window_failover: "{{ vault_failover_directory | default('vault-failover', true) | custodes.security_dr.controller_path }}"
    __vault_lost_window_has_times: >-
      {{ vault_lost_window_start is defined and vault_lost_window_end is defined and vault_lost_window_recovery is not defined }}
    __vault_lost_window_repairs: >-
      {{ not ansible_check_mode and vault_lost_window_until is defined and __vault_lost_window_review.counts.planned > 0
      and __vault_lost_window_review.record.has_entries }}
    __vault_lost_window_sources: "{{ lookup('custodes.security_dr._call', 'logs.audit_sources.list_sources') }}"
    __vault_lost_window_page: "{{ __vault_lost_window_directory }}/lost-window.html"
    __vault_lost_window_vault: >-
      {{ vault_lost_window_vault | default({}) | combine(__vault_pod_route | default({})) | custodes.security_dr._call('inputs.paths.controller_connection')
      | custodes.security_dr._call('inputs.logins.with_token', __vault_token.user_input | default(none)) }}
    __vault_lost_window_login: >-
      {{ __vault_lost_window_vault | combine(vault_protect_previous_auth[__vault_kit_login.position] if __vault_kit_login.position is defined else {}) }}
  tasks:
    - name: Fail if an option is unknown
      ansible.builtin.fail:
        msg: "Cannot review: vault_lost_window_options accepts only {{ known | join(', ') }}. Nothing was changed."
      vars:
        known: [protect, checked, overlap, look_back_days, max_requests_per_second]
      when: __vault_lost_window_options | difference(known) | length > 0

    - name: Find the pods
      ansible.builtin.import_tasks: tasks/find_pods.yml
      vars:
        __find_pods_vault: "{{ vault_lost_window_vault | default({}) }}"

    # The review needs that token too, so that the repair does not revoke it.
    - name: Ask for a token
      ansible.builtin.import_tasks: tasks/ask_token.yml
      when: vault_lost_window_until is defined and not ansible_check_mode

    - name: Find the login of the kit that the restored cluster accepts
      custodes.security_dr._call:
        on_controller: sandbox.logins.find_kit_login
        vault: "{{ __vault_lost_window_vault }}"
        previous: "{{ vault_protect_previous_auth }}"
      register: __vault_kit_login
      when: vault_protect_previous_auth is defined

    - name: Show the derived sources
      ansible.builtin.debug:
        msg: "{{ lookup('custodes.security_dr._call', 'logs.audit_sources.summarize') or 'No source was derived, because no Vault node has a log backend.' }}"
      when: vault_lost_window_sources is not defined

    - name: Show where to follow the progress
      ansible.builtin.debug:
        msg: "The next step reads the audit log. To follow it: tail -F {{ __vault_lost_window_directory }}/progress.txt"

    - name: Compare the audit log with the restored cluster # noqa: jinja[spacing]
      custodes.security_dr._call:
        on_host: vault.lost_window.tasks.review
        arguments: "{{ __vault_lost_window_login }}"
        sources: >-
          {{ __vault_lost_window_sources | custodes.security_dr._call('inputs.paths.controller_connection', environment=false)
          | custodes.security_dr._call('inputs.paths.operator_path') }}
        recovery: "{{ omit if __vault_lost_window_has_times else __vault_lost_window_recovery }}"
        failover: "{{ omit if __vault_lost_window_has_times or vault_lost_window_recovery is defined else __vault_lost_window_failover }}"
        start: "{{ vault_lost_window_start | default(omit) }}"
        end: "{{ vault_lost_window_end | default(omit) }}"
        until: "{{ vault_lost_window_until | default(omit) }}"
        exclude_actors: "{{ vault_lost_window_exclude_actors | default([]) }}"
        protect: "{{ __vault_lost_window_options.protect | default(omit) }}"
        checked: "{{ __vault_lost_window_options.checked | default(omit) }}"
        overlap: "{{ __vault_lost_window_options.overlap | default(omit) }}"
        look_back_days: "{{ __vault_lost_window_options.look_back_days | default(omit) }}"
        max_requests_per_second: "{{ __vault_lost_window_options.max_requests_per_second | default(omit) }}"
        directory: "{{ __vault_lost_window_directory }}"
      register: __vault_lost_window_review

    - name: Write the review as a page
      custodes.security_dr._call:
        on_host: services.safe_files.ensure_file
        path: "{{ __vault_lost_window_page }}"
        content: "{{ __vault_lost_window_review | custodes.security_dr._call('sandbox.reports.render_review') | b64encode }}"
        mode: "0600"
      check_mode: false
      changed_when: false
      no_log: true

    - name: Show the review, and ask before a repair
      custodes.security_dr._call:
        on_controller: sandbox.reports.show_review
        result: "{{ __vault_lost_window_review }}"
        footer: "The work list with its commands is {{ __vault_lost_window_page }}."
        is_plan: "{{ __vault_lost_window_repairs }}"
      register: __vault_lost_window_answer

    - name: Withdraw the access again
      when: __vault_lost_window_repairs | bool
      block:
        - name: Withdraw the planned access, and verify the result
          custodes.security_dr._call:
            on_host: vault.lost_window.tasks.repair
            arguments: "{{ __vault_lost_window_login }}"
            review_id: "{{ __vault_lost_window_review.record.review_id }}"
            confirm: "{{ __vault_lost_window_answer.confirm }}"
            max_requests_per_second: "{{ __vault_lost_window_options.max_requests_per_second | default(omit) }}"
            directory: "{{ __vault_lost_window_directory }}"
          register: __vault_lost_window_repair

      always:
        - name: Update the page
          custodes.security_dr._call:
            on_host: services.safe_files.ensure_file
            path: "{{ __vault_lost_window_page }}"
            content: "{{ __vault_lost_window_repair | custodes.security_dr._call('sandbox.reports.render_review') | b64encode }}"
            mode: "0600"
          changed_when: false
          no_log: true
          when: __vault_lost_window_repair.record is defined

        - name: Show the result and the open withdrawals
          custodes.security_dr._call:
            on_controller: sandbox.reports.show_review
            result: "{{ __vault_lost_window_repair }}"
          when: __vault_lost_window_repair.record is defined

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

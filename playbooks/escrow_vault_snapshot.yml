---
# Create an escrow snapshot, which can be unsealed with recovery key shares instead of the KMS. Run this while the KMS
# is available. Guide: docs/guides/backups.md
#
#   ansible-playbook -i inventory custodes.security_dr.escrow_vault_snapshot -e vault_escrow_snapshot=/var/backups/vault/ \
#     -e @escrow.yml -e @secrets.yml --ask-vault-pass
#
# Its variables are in docs/reference/playbook-variables.md#escrow_vault_snapshot.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: escrow_vault_snapshot
        any_host_in: [localhost, "{{ vault_escrow_host | default('localhost') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml
      vars:
        __vault_escrow_stores: "{{ vault_escrow_stores | default(hostvars['localhost'].vault_escrow_stores) | default([]) }}"
      when:
        - vault_escrow_host is undefined and hostvars['localhost'].vault_escrow_host is undefined
        # No host can write to a directory of the controller.
        - >-
          'filesystem' not in __vault_escrow_stores
          | custodes.security_dr._call('inputs.stores.stores', 'vault_escrow_stores', controller=true) | map(attribute='type')

- name: Choose the snapshot
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Find the newest intact snapshot
      custodes.security_dr.vault_raft_snapshot_find:
        path: "{{ vault_escrow_snapshot | custodes.security_dr.controller_path }}"
      register: __vault_escrow_snapshot

- name: Create the escrow snapshot
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ vault_escrow_host | default(hostvars['localhost'].vault_escrow_host) | default('localhost')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    __vault_escrow_snapshot: "{{ hostvars['localhost'].__vault_escrow_snapshot }}"
    __vault_escrow_remote: "{{ not lookup('custodes.security_dr._call', 'hosts.play.is_controller') }}"
    __vault_escrow_status: "{{ 'not verified in check mode' if ansible_check_mode else 'unsealed in this run with the recovery key shares, without the KMS' }}"
    __vault_escrow_canary_paths: "{{ __vault_escrow_result.canaries | default([]) | map(attribute='path') | join(', ') }}"
  tasks:
    - name: Create the escrow snapshot
      when: not (__vault_escrow_remote and ansible_check_mode)
      block:
        # The upload opens the snapshot by name, and would follow a link.
        - name: Fail if another user can replace the snapshot
          ansible.builtin.fail:
            msg: >-
              Cannot copy {{ __vault_escrow_snapshot.path }} to {{ __vault_sandbox.host | default(inventory_hostname) }}: another user can write to
              its directory or to a parent.
              No store was changed. Copy the snapshot and its manifest to a directory that only you can write to, and use that path.
          when: (__vault_escrow_remote or __vault_sandbox.host is defined) and __vault_escrow_snapshot.exposed

        - name: Create, verify and store the escrow snapshot
          custodes.security_dr._call:
            on_controller: sandbox.operations.create_escrow
            options:
              snapshot: "{{ __vault_escrow_snapshot.path }}"
              sha256: "{{ __vault_escrow_snapshot.sha256 }}"
              seal_type: "{{ vault_escrow_seal_type | default(omit) }}"
              seal_options: "{{ vault_escrow_seal | default({}) }}"
              seal_credentials: "{{ vault_escrow_seal_credentials | default({}) }}"
              stores: >-
                {{ vault_escrow_stores
                | custodes.security_dr._call('inputs.stores.stores', 'vault_escrow_stores', controller=not __vault_escrow_remote) }}
              canaries: "{{ vault_escrow_canaries | default([]) }}"
              must_not_reach: "{{ vault_escrow_must_not_reach | default([]) }}"
              vault_binary: "{{ vault_escrow_binary | default(omit) }}"
              extra_config: "{{ vault_escrow_extra_config | default('') }}"
              work_directory: "{{ vault_escrow_work_directory | default(omit, true) }}"
            defaults:
              key_shares: "{{ vault_key_shares | default([]) | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares') }}"
            key_threshold: "{{ __vault_escrow_snapshot.passport.threshold }}"
          delegate_to: "{{ __vault_sandbox.host | default(inventory_hostname) }}"
          become: "{{ true if __vault_sandbox.host is defined else omit }}"
          register: __vault_escrow_result

        - name: Show the escrow snapshot
          ansible.builtin.debug:
            msg:
              - "{{ __vault_escrow_result.name | default('would be created') }} in {{ __vault_escrow_result.stores | join(', ') }}"
              - "{{ 'new' if __vault_escrow_result is changed else 'already in every store' }}, {{ __vault_escrow_status }}"
              - "readable canaries: {{ __vault_escrow_canary_paths or 'none' }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

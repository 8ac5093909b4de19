---
# Saves what a Raft snapshot lacks beside the snapshots: configuration, units, certificates, plugins, and the datastores of the CAs.
#
#   ansible-playbook -i inventory custodes.security_dr.back_up_configuration -e @recovery.yml -e @secrets.yml --ask-vault-pass
#
# Run it after each deployment, and daily if you have a step-ca or a SPIRE server. See docs/guides/backups.md.
#
# Its variables are in docs/reference/playbook-variables.md#back_up_configuration.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: back_up_configuration
        any_host_in: []
        allow_tags: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      when: hostvars['localhost'].configuration_hosts is undefined

    - name: Check the selected hosts of the active site
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: back_up_configuration
        any_host_in: [localhost, "{{ __configuration_hosts }}"]
        all_hosts_in: ["{{ __configuration_hosts }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always
      vars:
        __configuration_hosts: "{{ hostvars['localhost'].configuration_hosts | default(hostvars['localhost'].__vault_sites.group) | default('vault') }}"

- name: Save the configuration of all hosts
  hosts: >-
    {{ hostvars['localhost'].configuration_hosts | default(hostvars['localhost'].__vault_sites.group) | default('vault')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  # A snapshot that lacks a host would become the newest one.
  any_errors_fatal: true
  vars:
    __configuration_keys: "{{ {'age_recipients': configuration_age_recipients} if configuration_age_recipients is defined else {} }}"
  tasks:
    - name: Fail if no store is set
      ansible.builtin.fail:
        msg: "Cannot save the configuration: set vault_store. Nothing was stored."
      when: vault_recovery_store | default(vault_store, true) | default({}, true) | length == 0

    - name: Pack, encrypt and store the files
      check_mode: false
      block:
        - name: Create a private directory on the controller
          ansible.builtin.tempfile:
            state: directory
          delegate_to: localhost
          become: false
          run_once: true # noqa: run-once[task]
          changed_when: false
          register: __configuration_local

        - name: Create a private directory on the host
          ansible.builtin.tempfile:
            state: directory
          changed_when: false
          register: __configuration_remote

        - name: Pack the files of the host
          custodes.security_dr._call:
            on_host: vault.backup.servers.configuration_tasks.pack
            dest: "{{ __configuration_remote.path }}/host.tar.gz"
            paths: "{{ configuration_paths | default([]) }}"
            include_keys: "{{ configuration_include_keys | default(false) }}"
          register: __configuration_archive

        - name: Fail if the host has lost its configuration
          ansible.builtin.fail:
            msg: "Cannot save the configuration: {{ inventory_hostname }} has none. Nothing was stored. Rebuild the host, or remove it from the inventory."
          vars:
            __configuration_is_node: "{{ 'vault' in group_names or 'vault_site_b' in group_names }}"
          when: __configuration_archive.files | select('search', '[.]hcl$|^/etc/(vault[.]d|openbao)/' if __configuration_is_node else '') | list | length == 0

        - name: Copy the archive to the controller
          ansible.builtin.fetch:
            src: "{{ __configuration_remote.path }}/host.tar.gz"
            dest: "{{ __configuration_local.path }}/{{ inventory_hostname }}.tar.gz"
            flat: true
          changed_when: false
          # With -vvv, the task would print the archive.
          no_log: true

        - name: Show the files that the snapshot lacks
          ansible.builtin.debug:
            msg:
              saved: "{{ __configuration_archive.files | length }} files"
              left out: "{{ __configuration_archive.omitted }}"
              changed during the copy: "{{ __configuration_archive.unstable }}"

        - name: Read the key that authenticates the snapshot
          custodes.security_dr._call:
            on_host: vault.backup.servers.configuration_tasks.read_key
          register: __configuration_agent
          no_log: true

        - name: Encrypt and store the archives of all hosts
          custodes.security_dr._call:
            on_host: vault.backup.servers.configuration_tasks.store
            stores: >-
              {{ ((vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=true)
              or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=true))
              + vault_recovery_other_stores | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_other_stores', controller=true))
              | map('combine', __configuration_keys) | list | custodes.security_dr._call('inputs.stores.with_key', __configuration_log_keys) }}
            directory: "{{ __configuration_local.path }}"
          check_mode: "{{ ansible_check_mode }}"
          delegate_to: localhost
          become: false
          # After a failure of a task with run_once, the other hosts would skip `always`.
          when: inventory_hostname == ansible_play_batch[0]
          vars:
            ansible_python_interpreter: "{{ ansible_playbook_python }}"
            __configuration_log_keys: "{{ ansible_play_hosts | map('extract', hostvars, ['__configuration_agent', 'key']) | list }}"
          register: __configuration_stored

        - name: Show the current snapshot
          ansible.builtin.debug:
            msg: "{{ __configuration_stored.copies }}"
          run_once: true # noqa: run-once[task]

      always:
        # This comes first, because a host may have become unreachable.
        - name: Delete the archives on the controller
          ansible.builtin.file:
            path: "{{ __configuration_local.path }}"
            state: absent
          delegate_to: localhost
          become: false
          run_once: true # noqa: run-once[task]
          changed_when: false
          when: __configuration_local.path is defined

        - name: Delete the archive on the host
          ansible.builtin.file:
            path: "{{ __configuration_remote.path }}"
            state: absent
          changed_when: false
          when: __configuration_remote.path is defined

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

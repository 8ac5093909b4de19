---
# Rebuilds a cluster of the role vault_server from a configuration snapshot, and recovers it. It starts no backups.
# If your recovery kit has saved servers, run its recover-vault.yml instead.
#
#   ansible-playbook -i inventory custodes.security_dr.rebuild_vault -e @recovery.yml -e @secrets.yml --ask-vault-pass
#
# The inventory needs the group `vault` with the old host names, and vault_api_addr for each host. Before it changes a host, the playbook lists the keys
# that you must bring. It leaves a host with Raft data alone, so you can run it again. --check ends after that list.
# With a second site, it needs a configuration snapshot of the active site, so take one after a failover.
#
# The playbook asks for the private age key of the configuration. If the Raft snapshots have another key, enter both.
# OpenBao and Vault 2 also need a login from the time of the snapshot: enter a token, or set vault_recovery_auth.
#
# The variables are those of recover_vault. A variable of vault_server that you set replaces its saved value.
# If the addresses are new or a certificate has expired, set vault_server_tls_cert.
#
# Its variables are in docs/reference/playbook-variables.md#rebuild_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: rebuild_vault
        any_host_in: []
        allow_tags: true
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Choose the store in a recovery kit
      ansible.builtin.import_tasks: tasks/kit_store.yml
      vars:
        __kit_store_snapshot: latest

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        __active_site_strict: true
        __active_site_alone: true

    - name: Check the selected hosts of the active site
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: rebuild_vault
        any_host_in: [localhost, "{{ __rebuild_group }}"]
        all_hosts_in: ["{{ __rebuild_group }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always
      vars:
        __rebuild_group: "{{ hostvars['localhost'].__vault_sites.group | default('vault') }}"

- name: Fetch the saved configuration
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __rebuild_hosts: "{{ groups[hostvars['localhost'].__vault_sites.group | default('vault')] }}"
    __rebuild_stores: >-
      {{ (vault_recovery_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_store', controller=true)
      or vault_store | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_store', controller=true))
      + vault_recovery_other_stores | default([]) | custodes.security_dr._call('inputs.stores.stores', 'vault_recovery_other_stores', controller=true) }}
    __rebuild_given: "{{ vault_recovery_age_identity | default(__rebuild_stores[0].age_identity, true) | default('') }}"
    __rebuild_identity: "{{ __rebuild_given or __rebuild_prompt.user_input | default('') }}"
  tasks:
    - name: Fail if no store is set
      ansible.builtin.fail:
        msg: "Cannot rebuild the cluster: set vault_store. Nothing was changed."
      when: vault_recovery_store | default(vault_store, true) | default({}, true) | length == 0

    - name: Prompt for the private age key
      custodes.security_dr.secret_prompt:
        prompt: Enter the private age key that decrypts the configuration, or paste its file
      no_log: true
      register: __rebuild_prompt
      when: __rebuild_given | length == 0

    - name: Fail if the input is not a private age key
      ansible.builtin.fail:
        msg: "Cannot decrypt: the input has no complete key that starts with AGE-SECRET-KEY-1. Nothing was changed. Run this again."
      when: __rebuild_identity is not search('AGE-SECRET-KEY-1[0-9A-Z]{58}')

    - name: Create the private directory of the recovery, and find the log_key
      custodes.security_dr._call:
        on_controller: server.configuration.prepare
        directory: "{{ vault_recovery_directory | default('vault-recovery') }}"
      register: __rebuild_prepared
      no_log: true

    - name: Fetch, decrypt and verify the configuration
      custodes.security_dr.configuration_snapshot_fetch:
        stores: >-
          {{ __rebuild_stores | map('combine', {'age_identity': __rebuild_identity}) | list
          | custodes.security_dr._call('inputs.stores.with_key', [__rebuild_prepared.key]) }}
        name: "{{ configuration_snapshot | default('latest') }}"
        dest: "{{ __rebuild_prepared.dest }}"
      register: __rebuild_saved
      # The saved options can contain a secret. The next task reports a failure.
      no_log: true
      failed_when: false

    - name: Fail if the configuration cannot be fetched
      ansible.builtin.fail:
        msg: "{{ __rebuild_saved.msg }}"
      when: __rebuild_saved.hosts is not defined

    - name: Show the chosen configuration
      ansible.builtin.debug:
        msg: "{{ [__rebuild_saved.name ~ ' from ' ~ __rebuild_saved.store] + __rebuild_saved.problems + [others] }}"
      vars:
        others: "To use another one, set configuration_snapshot: {{ __rebuild_saved.names | join(', ') }}"

    - name: Fail if a host is not in the configuration
      ansible.builtin.fail:
        msg: >-
          Cannot rebuild {{ __rebuild_hosts | difference(nodes) | join(', ') }}: {{ __rebuild_saved.name }} has only these nodes of vault_server:
          {{ nodes | join(', ') or 'none' }}. No host was changed. Use these names in the inventory, or set configuration_snapshot
          to one of {{ __rebuild_saved.names | join(', ') }}.
      vars:
        nodes: "{{ __rebuild_saved.hosts | dict2items | selectattr('value.variables') | map(attribute='key') }}"
      when: __rebuild_hosts | difference(nodes) | length > 0

    - name: Check that the configuration is authentic
      custodes.security_dr._call:
        on_controller: server.configuration.confirm
        hosts: "{{ __rebuild_hosts }}"
      register: __rebuild_confirmed

    - name: Pass the saved options to the recovery
      ansible.builtin.set_fact:
        vault_recovery_age_identity: "{{ __rebuild_identity }}"
        vault_recovery_snapshot: "{{ vault_recovery_snapshot | default('latest') }}"
        vault_recovery_ca_cert: "{{ vault_recovery_ca_cert | default(__rebuild_confirmed.ca_cert) }}"
        vault_product: "{{ vault_product | default(saved.vault_product) }}"
      vars:
        saved: "{{ __rebuild_saved.hosts[__rebuild_hosts | first].variables }}"
      no_log: true

- name: Check what the operator must bring
  hosts: "{{ hostvars['localhost'].__vault_sites.group | default('vault') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    __rebuild_host: "{{ hostvars['localhost'].__rebuild_saved.hosts[inventory_hostname] }}"
    __rebuild_set: "{{ q('ansible.builtin.varnames', '^vault_') }}"
  tasks:
    - name: Check whether the host has Raft data and its seal key
      ansible.builtin.stat:
        path: "{{ item }}"
        get_checksum: false
      loop: "{{ [vault_server_data_path | default(__rebuild_host.variables.vault_server_data_path) ~ '/vault.db'] + __rebuild_host.seal_key_files }}"
      register: __rebuild_files

    - name: Show what the operator must bring
      ansible.builtin.debug:
        msg:
          variables: "{{ __rebuild_host.bring }}"
          seal key files on the host: "{{ __rebuild_host.seal_key_files }}"
          saved plugins: "{{ __rebuild_host.plugins | map(attribute='dest') }}"
          for the recovery: "{{ 'key shares' if __rebuild_host.variables.vault_server_seal_type == 'shamir' else 'the KMS, and a login or key shares' }}"

    - name: Fail if a key is missing
      ansible.builtin.fail:
        msg: "Cannot rebuild {{ inventory_hostname }} without {{ missing | join(' and ') }}. No host was changed. The previous task describes each of them."
      vars:
        missing: "{{ __rebuild_host.bring | difference(__rebuild_set) + __rebuild_files.results[1:] | rejectattr('stat.exists') | map(attribute='item') }}"
      when: not __rebuild_files.results[0].stat.exists and missing | length > 0

    - name: Use the saved value of each option that is not set
      ansible.builtin.set_fact:
        "{{ item.key }}": "{{ item.value }}" # noqa: var-naming[no-jinja]
      loop: "{{ __rebuild_host.variables | dict2items | rejectattr('key', 'in', __rebuild_set) }}"
      no_log: true

    - name: Plan the site records if there are two sites
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_server
        tasks_from: plan_sites
      when: hostvars['localhost'].__vault_sites is defined

- name: Install Vault on the bare hosts
  hosts: "{{ hostvars['localhost'].__vault_sites.group | default('vault') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    __rebuild_plugins: "{{ hostvars['localhost'].__rebuild_saved.hosts[inventory_hostname].plugins }}"
  tasks:
    - name: Install the plugins and Vault
      vars:
        __rebuild_is_bare: "{{ not __rebuild_files.results[0].stat.exists and not ansible_check_mode }}"
      block:
        - name: Copy the plugins
          custodes.security_dr._call:
            on_controller: server.plugins.copy
            plugins: "{{ __rebuild_plugins }}"
          when: __rebuild_is_bare

        - name: Install, configure and start Vault
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_server
          when: __rebuild_is_bare

- name: Clean up, and note the remaining work
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Note what the rebuild leaves to the operator
      custodes.security_dr._call:
        on_controller: terminal.remarks.note
        text: THE NEW HOSTS HAVE NO BACKUP. Run protect_vault, and deploy the monitoring and the log pipeline again.

    - name: Delete the decrypted files
      custodes.security_dr._call:
        on_controller: server.configuration.clean

- name: Recover the cluster
  ansible.builtin.import_playbook: recover_vault.yml
  when: not ansible_check_mode

- name: Report the open points and the notes of check mode
  ansible.builtin.import_playbook: plays/_end_job.yml

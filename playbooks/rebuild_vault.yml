---
# Recovers a cluster of the role vault_server onto blank hosts from a configuration snapshot, and starts its backups.
# If your recovery kit has saved servers, run its recover-vault.yml instead.
#
#   ansible-playbook -i inventory custodes.security_dr.rebuild_vault -e @recovery.yml -e @secrets.yml --ask-vault-pass
#
# The inventory needs the group `vault`, with any host names. Before it changes a host, the playbook lists the keys that you
# must bring. --check ends after that list. If the playbook fails, run it again. With a second site, it rebuilds the active
# site, and the other site must be stopped. See docs/guides/backups.md#rebuild.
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

- name: Choose an old node for each host
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Fetch, decrypt and verify the configuration
      custodes.security_dr._call:
        on_controller: server.configuration.choose
      register: __rebuild
      # The saved options can contain a secret. The next task reports a failure.
      no_log: true

    - name: Fail if the configuration cannot be used
      ansible.builtin.fail:
        msg: "{{ __rebuild.problem }}"
      when: __rebuild.problem | length > 0

    - name: Show the chosen configuration
      ansible.builtin.debug:
        msg: "{{ __rebuild.summary }}"

    - name: Pass the saved options to the recovery
      ansible.builtin.set_fact:
        "{{ item.key }}": "{{ item.value }}" # noqa: var-naming[no-jinja]
      loop: "{{ __rebuild.variables | dict2items }}"
      no_log: true

- name: Convert the configuration to saved servers
  hosts: "{{ hostvars['localhost'].__vault_sites.group | default('vault') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    __rebuild_host: "{{ hostvars['localhost'].__rebuild.hosts[inventory_hostname] }}"
  tasks:
    - name: Show what the operator must bring
      ansible.builtin.debug:
        msg: "{{ {'old node': __rebuild_host.source.name, 'bring': __rebuild_host.bring} }}"

    - name: Use the saved value of each option that is not set
      ansible.builtin.set_fact:
        "{{ item.key }}": "{{ item.value }}" # noqa: var-naming[no-jinja]
      loop: "{{ __rebuild_host.variables | dict2items }}"
      no_log: true

    - name: Check whether the host already has a server with data
      ansible.builtin.stat:
        path: "{{ vault_server_data_path }}/vault.db"
        get_checksum: false
      register: __vault_server_data

    - name: Fail if the program has no source
      ansible.builtin.fail:
        msg: "Cannot install the program on {{ inventory_hostname }}. No host was changed. Set vault_binary, or {{ missing | map('join', ': ') | join('. ') }}."
      vars:
        # Such a server has its program, but the configuration needs the options of the plugin.
        installed: "{{ ['vault_server_archive', 'vault_server_binary'] if __vault_server_data.stat.exists else [] }}"
        missing: "{{ __rebuild_host.missing | dictsort | rejectattr(0, 'in', installed) }}"
      when: missing | length > 0

    - name: Plan the site records if there are two sites
      custodes.security_dr._call:
        on_controller: server.sites.plan
        # The recovery, and not this plan, refuses a host with another server.
        sites: "{{ hostvars['localhost'].__vault_sites | combine({'deployed': ansible_play_hosts_all}) }}"
      run_once: true # noqa: run-once[task]
      register: __vault_server_sites
      when: hostvars['localhost'].__vault_sites is defined

    - name: Install the program, and describe the server
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_server
        tasks_from: describe
      vars:
        __vault_server_old_node: "{{ __rebuild_host.source }}"
        # The recovery chooses the addresses.
        __vault_server_api_addr: https://{{ inventory_hostname }}:8200
        __vault_server_peers: []
      when: not ansible_check_mode

- name: Recover the cluster
  ansible.builtin.import_playbook: recover_vault.yml
  when: not ansible_check_mode

- name: Prepare the backups, if a takeover has had no kit with which to start them
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Find a login of an administrator
      custodes.security_dr._call:
        on_controller: server.configuration.plan_backups
        urls: "{{ vault_recovery_result.record.nodes }}"
      register: __rebuild_backups
      no_log: true
      when: vault_recovery_result.is_takeover | default(false) and not vault_recovery_result.record.backups.running

    - name: Pass the login to protect_vault
      ansible.builtin.set_fact:
        "{{ item.key }}": "{{ item.value }}" # noqa: var-naming[no-jinja]
      loop: "{{ __rebuild_backups.variables | default({}) | dict2items }}"
      no_log: true

- name: Start the backups, and write a kit
  ansible.builtin.import_playbook: protect_vault.yml
  when: hostvars['localhost'].__rebuild_backups.variables | default({}) | length > 0

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

---
# Saves the servers in the kit and their programs in the store, and records the kit there. No task fails.
# Import this file in a play on localhost and the hosts, after their agents are installed.
#
# __save_servers_plan  The fields kit, kit_directory, kit_password and connection of ControllerPlan in vault/protection/work.py.
# __save_servers_nodes, __save_servers_agents  The hosts with a running server, and those with a snapshot agent.
- name: Save the servers
  vars:
    __save_servers_remembered: "{{ __save_servers_plan.kit.variables.vault_protect_agent.variables | default({}) }}"
    __save_servers_agent: "{{ vault_snapshot_name | default(__save_servers_remembered.vault_snapshot_name) | default('', true) }}"
  block:
    - name: Describe the server without its secrets
      custodes.security_dr._call:
        on_controller: kit.saved_servers.capture
        service: "{{ __save_servers_plan.kit.hosts[inventory_hostname].vault_recovery_service | default('', true) }}"
        port: "{{ __save_servers_plan.kit.hosts[inventory_hostname].vault_api_addr | urlsplit('port') | default(8200, true) }}"
        audit_logs: "{{ __save_servers_plan.kit.audit_logs }}"
        agent_name: "{{ __save_servers_agent }}"
      become: true
      register: __save_servers_captured
      when: inventory_hostname in __save_servers_nodes

    - name: Store the server's program and plugins
      custodes.security_dr._call:
        on_controller: kit.saved_servers.upload
        agent_name: "{{ __save_servers_agent }}"
        is_wanted: "{{ vault_protect_save_program | default(__save_servers_remembered.vault_protect_save_program) | default(true) | bool }}"
        reads_back: "{{ vault_protect_prove_again | default(false) | bool }}"
      become: true
      register: __vault_saved_server
      # Hosts that share a store must not upload the same file simultaneously.
      throttle: 1
      when: inventory_hostname in __save_servers_nodes

    - name: Write the saved servers to the recovery kit
      custodes.security_dr._call:
        on_controller: kit.saved_servers.write
        hosts: "{{ __save_servers_nodes }}"
      register: __save_servers_written
      when: lookup('custodes.security_dr._call', 'hosts.play.is_controller')

    - name: Publish the kit's content, for its copies
      custodes.security_dr._call:
        on_controller: kit.publishing.publish_from_host
        agent_name: "{{ __save_servers_agent }}"
      become: true
      # Hosts that share a store must not upload the same content simultaneously.
      throttle: 1
      when: inventory_hostname in __save_servers_agents and hostvars['localhost'].__save_servers_written.record is defined and not ansible_check_mode

    - name: Record in the store which cluster the kit describes
      custodes.security_dr._call:
        on_host: vault.protection.tasks.write_kit_record
        name: "{{ __save_servers_agent }}"
        record: "{{ hostvars['localhost'].__save_servers_written.record }}"
      become: true
      when: inventory_hostname in __save_servers_agents and hostvars['localhost'].__save_servers_written.record is defined

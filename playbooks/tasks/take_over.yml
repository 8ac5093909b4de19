---
# Updates the kit to the nodes, installs their agents, and stores a snapshot. It needs no token, and asks nothing.
# Include it in a linear play on localhost and the nodes. In check mode, it does nothing.
#
# Input: __vault_takeover, with the same value on all hosts.
#   nodes  For each host, the `url` of its API, and optionally its systemd unit as `service`.
#   ca_cert, tls_server_name, resolve  Options with which the controller reaches the nodes now. Default: vault_recovery_ca_cert and so on.
#   kubernetes, urls  For pods, which have no `nodes`: their StatefulSet and their addresses.
#   note  The note of the restore, unless the hosts have it.
#   kit_password  Needed only if the kit does not know its password.
#   store_credentials, kit_store_credentials  Other keys of the first store: that of the agents, and one that only reads.
#   only_follows  For a new CA: install no agent, and change nothing unless the nodes have agents and are those of the kit.
#
# Result: __vault_takeover_result of localhost, with `snapshot`, `problem` and `notes`. No task fails the play.
- name: Take over the backups # noqa: ignore-errors
  ignore_errors: true
  ignore_unreachable: true
  vars:
    __vault_takeover_plans: "{{ hostvars['localhost'].__vault_takeover_prepared.hosts | default({}) }}"
    __vault_protect_host_plan: "{{ __vault_takeover_plans[inventory_hostname] }}"
  block:
    - name: Read the settings of the server and of an installed agent
      custodes.security_dr._call:
        on_controller: protection.inspection.inspect_host
        python: "{{ vault_snapshot_python | default(omit) }}"
        service: "{{ __vault_takeover.nodes[inventory_hostname].service | default(omit, true) }}"
        port: "{{ __vault_takeover.nodes[inventory_hostname].url | urlsplit('port') | default(omit, true) }}"
      become: true
      register: __vault_snapshot_inspection
      no_log: true
      when: inventory_hostname in __vault_takeover.nodes and not ansible_check_mode

    - name: Update the recovery kit, and plan the agents or run the CronJob
      custodes.security_dr._call:
        on_controller: protection.takeover.prepare
      register: __vault_takeover_prepared
      no_log: true
      when: lookup('custodes.security_dr._call', 'hosts.play.is_controller')

    - name: Install the Python packages with pip
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_snapshot
        tasks_from: python.yml
        apply: {become: true, ignore_errors: true, ignore_unreachable: true}
      vars:
        __vault_snapshot_needs: "{{ __vault_protect_host_plan.packages }}"
      when: inventory_hostname in __vault_takeover_plans and __vault_protect_host_plan.packages.uses_pip

    - name: Install the agent, and take a snapshot
      custodes.security_dr._call:
        on_controller: protection.agent_steps.install
      become: true
      register: __vault_snapshot_install
      when: inventory_hostname in __vault_takeover_plans

    - name: Save the new servers
      ansible.builtin.import_tasks: save_servers.yml
      vars:
        __save_servers_plan: "{{ hostvars['localhost'].__vault_takeover_prepared }}"
        __save_servers_nodes: "{{ __vault_takeover.nodes | list }}"
        __save_servers_agents: "{{ __vault_takeover_plans | list }}"
      when: hostvars['localhost'].__vault_takeover_prepared.kit is defined

- name: Find out whether the backups run
  custodes.security_dr._call:
    on_controller: protection.takeover.report
  register: __vault_takeover_result
  when: lookup('custodes.security_dr._call', 'hosts.play.is_controller')

---
- name: Enable the Vault service and read its state
  ansible.builtin.systemd_service:
    name: "{{ vault_server_service }}"
    enabled: true
    daemon_reload: true
  register: __vault_server_unit
  # Ignore a failure in check mode, because the unit does not exist before the first real run.
  failed_when: __vault_server_unit is failed and not ansible_check_mode

- name: Start Vault if it is not running
  when:
    - not __vault_server_was_running
    - not __vault_server_joins_in_turn
    - __vault_server_unit.status is defined
  block:
    # The units of the packages allow three starts in 60 seconds. The command fails if systemd has not loaded the unit.
    - name: Reset systemd's start limit
      ansible.builtin.command:
        argv: [systemctl, reset-failed, "{{ vault_server_service }}"]
      changed_when: false
      failed_when: false

    - name: Start Vault
      ansible.builtin.systemd_service:
        name: "{{ vault_server_service }}"
        state: started

# The reload must happen before the role first connects to Vault, because the old certificates may have expired.
- name: Reload Vault's certificates
  ansible.builtin.systemd_service:
    name: "{{ vault_server_service }}"
    state: reloaded
  when:
    - __vault_server_written.changed_paths | intersect(__vault_server_certificate_files) | length > 0
    - __vault_server_was_running

- name: Read the state of every node
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_server_nodes }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  register: __vault_server_cluster
  run_once: true # noqa: run-once[task]
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  # Ignore a failure in check mode, because the nodes still have the old certificates.
  failed_when: __vault_server_cluster is failed and not ansible_check_mode

# A node that the role cannot query may be the leader. Without this check, the role would treat that node as down, and restart it first.
- name: Fail if a node has an untrusted certificate or an invalid address
  ansible.builtin.fail:
    msg: "Cannot read the state of every node: {{ __vault_server_cluster.config_errors.values() | join(' ') }}"
  when:
    - __vault_server_cluster.config_errors | default({}) | length > 0
    - not ansible_check_mode

# The role would take the cluster as down, and would restart every node without waiting for it or unsealing it.
- name: Fail if Vault is running and needs a restart, but its state is unknown
  ansible.builtin.fail:
    msg: >-
      Cannot restart Vault safely: it is running, but neither this node nor any unsealed node responds to the controller. The new files were written,
      and this node was not restarted. Check the network, and run this again. If the node is down or has a new address, stop Vault on it first.
  when:
    - __vault_server_was_running and __vault_server_written.newer_than_start and not ansible_check_mode
    - not __vault_server_serves and not __vault_server_self.reachable
    # A server that crashes at every start needs the new files.
    - __vault_server_unit.status.SubState | default('') != 'auto-restart'

# The role compares the time when Vault's files last changed with the time when Vault started. If a run is killed before
# the restart, the next run therefore still restarts the node.
- name: Determine whether this node needs a restart, and the order of the restarts
  ansible.builtin.set_fact:
    __vault_server_outdated: "{{ __vault_server_was_running and __vault_server_written.newer_than_start }}"
    # Restart nodes that are not serving requests first, and the leader last.
    __vault_server_turn: "{{ 2 if __vault_server_self.is_leader | default(false, true) else 1 if __vault_server_self.serving | default(false) else 0 }}"
    __vault_server_must_join: "{{ __vault_server_joins_in_turn and not __vault_server_self.serving | default(false) }}"

- name: Unseal the node with the key shares
  custodes.security_dr.vault_unseal:
    url: "{{ vault_api_addr }}"
    key_shares: "{{ vault_server_unseal_keys | custodes.security_dr._call('inputs.logins.key_shares', 'vault_server_unseal_keys') }}"
    reset: true
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when:
    - vault_server_unseal_keys | length > 0
    - __vault_server_self.initialized | default(false, true)
    - __vault_server_self.sealed
    # A Shamir unseal can complete a join, so join.yml does it for one node at a time.
    - not (__vault_server_must_join and vault_server_seal_type == 'shamir')

- name: Check the mounts before a package that was upgraded without this role is started
  when: vault_server_install_method == 'package' and __vault_server_outdated and not ansible_check_mode
  block:
    - name: Read the version of the installed package
      ansible.builtin.command:
        argv: ["{{ __vault_server_program }}", version]
      changed_when: false
      register: __vault_server_packaged

    - name: Check the mounts against the installed package
      ansible.builtin.include_tasks: check_mounts.yml
      vars:
        __vault_server_next_version: "{{ __vault_server_packaged.stdout | regex_search('[0-9]+[.][0-9.]+') or '0' }}"

- name: Take a snapshot before an upgrade
  ansible.builtin.include_tasks: upgrade_snapshot.yml
  when:
    - vault_server_upgrade_snapshot | bool and not ansible_check_mode
    - __vault_server_leader | length > 0 and __vault_server_outdated_hosts | length > 0

# If nodes join simultaneously, OpenBao can lose one of them from its list of permanent non-voters.
- name: Join the active site, one node at a time
  ansible.builtin.include_tasks: join.yml
  loop: "{{ __vault_server_batch | map('extract', hostvars) | selectattr('__vault_server_must_join') | map(attribute='inventory_hostname') | list }}"
  loop_control:
    loop_var: __vault_server_node
  run_once: true # noqa: run-once[task]

- name: Restart Vault on outdated nodes, one node at a time
  ansible.builtin.include_tasks: restart.yml
  loop: >-
    {{ __vault_server_outdated_hosts | map('extract', hostvars) | rejectattr('__vault_server_must_join')
    | sort(attribute='__vault_server_turn') | map(attribute='inventory_hostname') | list }}
  loop_control:
    loop_var: __vault_server_node
  run_once: true # noqa: run-once[task]

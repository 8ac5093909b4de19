---
- name: Read the settings of an installed agent
  custodes.security_dr._call:
    on_host: vault.protection.tasks.inspect_host
    name: "{{ vault_snapshot_name }}"
    python: "{{ vault_snapshot_python }}"
  register: __vault_snapshot_inspection
  # The result has secrets. The next task reports a failure.
  no_log: true
  failed_when: false

- name: Set up the agent
  vars:
    # On a host, this default depends on the installed agent, so the steps choose it.
    __vault_snapshot_default_destinations: null
  block:
    - name: Check the variables and the host
      custodes.security_dr._call:
        on_controller: protection.agent_steps.check
        role: vault_snapshot
      register: __vault_snapshot_check

    - name: Install the Python packages
      ansible.builtin.include_tasks: python.yml
      vars:
        __vault_snapshot_needs: "{{ __vault_snapshot_check.packages }}"
      when: __vault_snapshot_check.packages.uses_pip

    - name: Create the agent's login
      custodes.security_dr._call:
        on_controller: protection.agent_steps.grant
        role: vault_snapshot
      register: __vault_snapshot_grant
      no_log: true
      # OpenBao rejects concurrent transactions on the same AppRole.
      throttle: 1

    - name: Install the agent, and verify a change with a snapshot
      custodes.security_dr._call:
        on_controller: protection.agent_steps.install
        role: vault_snapshot
      register: __vault_snapshot_install

    - name: Verify that a standby site has the data
      custodes.security_dr._call:
        on_controller: protection.agent_steps.verify
        role: vault_snapshot
      when: groups['vault_site_b'] | default([]) | length > 0

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

---
- name: Fail if a credential could replace a credential of another agent command
  ansible.builtin.fail:
    msg: >-
      Cannot install the canary: each name in vault_canary_credentials must begin with "canary-", because all agent commands share
      {{ __vault_canary_credentials_directory }}. Nothing was changed. Rename the credentials.
  when: vault_canary_credentials.keys() | reject('match', 'canary-') | list | length > 0

- name: Derive Vault's address from the inventory
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_canary
  register: __vault_canary_derived
  when: vault_canary_state == 'present'

- name: Create or revoke the canary's login
  custodes.security_dr._call:
    on_controller: monitoring.canary.ensure_login
  register: __vault_canary_login
  no_log: true
  # OpenBao rejects concurrent transactions on the same AppRole.
  throttle: 1
  when: vault_canary_vault.auth_method is not defined

- name: Fail if the canary has no login
  ansible.builtin.fail:
    msg: "Cannot create the login of the canary, which was not installed. {{ __vault_canary_login.problem }}"
  when: __vault_canary_login.problem is defined

# All agent commands share one executable, and therefore one virtual environment.
- name: Install the Python packages of the agent
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_snapshot
    tasks_from: python
  when: vault_canary_state == 'present'

- name: Check whether the virtual environment exists
  ansible.builtin.stat:
    path: "{{ __vault_canary_interpreter }}"
    get_checksum: false
  register: __vault_canary_environment

- name: Install or remove the canary
  custodes.security_dr._call:
    on_host: agent.tasks.ensure_service
    command: canary
    path: "{{ __vault_canary_agent }}"
    # In check mode, the virtual environment may not exist yet.
    interpreter: "{{ __vault_canary_interpreter if __vault_canary_environment.stat.exists else vault_snapshot_python | default(omit) }}"
    config: "{{ __vault_canary_config }}"
    credentials: "{{ __vault_canary_credentials }}"
    units:
      custodes-canary.service: "{{ lookup('ansible.builtin.template', 'custodes-canary.service') }}"
      custodes-canary.timer: "{{ lookup('ansible.builtin.template', 'custodes-canary.timer') }}"
    verify: "{{ vault_canary_verify }}"
    state: "{{ vault_canary_state }}"
    purge: true

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

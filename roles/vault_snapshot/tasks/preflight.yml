---
- name: Gather facts if the play has not gathered them
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts['service_mgr'] is not defined

- name: Check the Python version
  ansible.builtin.command:
    argv: ["{{ vault_snapshot_python }}", -I, -c, "import sys; sys.exit(sys.version_info < (3, 9))"]
  changed_when: false
  check_mode: false
  register: __vault_snapshot_python
  failed_when: false

- name: Fail if a requirement is missing
  ansible.builtin.fail:
    msg: "{{ item.message }} Nothing was changed."
  when: not item.met
  loop:
    - name: systemd
      met: "{{ ansible_facts['service_mgr'] == 'systemd' }}"
      message: "Cannot install the snapshot agent: this host does not use systemd."
    - name: Python
      met: "{{ __vault_snapshot_python.rc == 0 }}"
      message: >-
        Cannot install the snapshot agent: {{ vault_snapshot_python }} does not exist or is older than Python 3.9. Set
        vault_snapshot_python to the path of Python 3.9 or newer.
    - name: Vault's address
      met: "{{ vault_snapshot_vault.url | default('') | length > 0 }}"
      message: The Vault address is not set. Set the url option in vault_snapshot_vault, or set vault_api_addr for each host.
    - name: an address without credentials
      met: "{{ '@' not in vault_snapshot_vault.url | default('') }}"
      message: The Vault address contains credentials. Use https://HOST:PORT, and set the credentials in the options of the auth method.
    - name: Vault credentials
      met: "{{ not __vault_snapshot_uses_approle or vault_snapshot_vault.role_id is defined or vault_snapshot_admin | length > 0 }}"
      message: The agent has no Vault credentials. Set the role_id option in vault_snapshot_vault, or set vault_snapshot_admin to credentials that
        can create an AppRole.
    - name: a valid name
      met: "{{ vault_snapshot_name is match('[a-z0-9-]{0,40}$') }}"
      message: vault_snapshot_name can have only lowercase letters, digits and hyphens.
    - name: a destination
      met: "{{ __vault_snapshot_destinations | length > 0 }}"
      message: vault_snapshot_destinations is empty. Add a destination.
    # A later loop would print a URL with its password.
    - name: absolute paths
      met: "{{ __vault_snapshot_directories | reject('match', '/') | list | length == 0 }}"
      message: The path of a filesystem destination does not begin with a slash. For a network share, mount it and set the mount point.
  loop_control:
    label: "{{ item.name }}"

- name: Check that the service can read its files
  custodes.security_dr.agent_files_info:
    name: "{{ __vault_snapshot_unit }}.service"
    unit: "{{ lookup('ansible.builtin.template', 'custodes-snapshot.service') }}"
    config:
      vault: "{{ vault_snapshot_vault }}"
      destinations: "{{ vault_snapshot_destinations }}"
      heartbeat: "{{ vault_snapshot_heartbeat }}"

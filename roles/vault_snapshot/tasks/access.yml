---
- name: Check whether the host has a secret ID
  ansible.builtin.stat:
    path: "{{ __vault_snapshot_credentials_directory }}/vault-secret-id"
  register: __vault_snapshot_secret_id

- name: Read the secret ID of the host
  ansible.builtin.slurp:
    src: "{{ __vault_snapshot_credentials_directory }}/vault-secret-id"
  register: __vault_snapshot_current_secret_id
  no_log: true
  when: __vault_snapshot_creates_approle and __vault_snapshot_secret_id.stat.exists

# If Vault's URL contains an IP address of this host, the agent always connects from that address, so the secret ID can be bound to it.
# Connecting a UDP socket selects the source address, but sends nothing.
- name: Check whether Vault's URL is an IP address of the host
  ansible.builtin.command:
    argv:
      - "{{ vault_snapshot_python }}"
      - -I
      - -c
      - |
        import ipaddress, socket, sys
        address = ipaddress.ip_address(sys.argv[1])
        probe = socket.socket(socket.AF_INET6 if address.version == 6 else socket.AF_INET, socket.SOCK_DGRAM)
        probe.connect((str(address), 8200))
        print(address if ipaddress.ip_address(probe.getsockname()[0]) == address else "")
      - "{{ vault_snapshot_vault.url | urlsplit('hostname') }}"
  register: __vault_snapshot_own_address
  changed_when: false
  failed_when: false
  check_mode: false
  when:
    - __vault_snapshot_creates_approle
    - vault_snapshot_bound_cidrs | length == 0
    - vault_snapshot_only_on_leader | bool
    - not vault_snapshot_vault.proxies | default({})

- name: Create the policy and the AppRole in Vault
  custodes.security_dr.vault_snapshot_access:
    policy: "{{ vault_snapshot_policy }}"
    role: "{{ vault_snapshot_approle if __vault_snapshot_creates_approle else omit }}"
    recovery_role: "{{ vault_snapshot_recovery_role | default(omit, true) }}"
    approle_mount: "{{ vault_snapshot_approle_mount }}"
    bound_cidrs: "{{ vault_snapshot_bound_cidrs }}"
    secret_id_cidrs: "{{ __vault_snapshot_secret_id_cidrs }}"
    secret_id_ttl: "{{ vault_snapshot_secret_id_ttl }}"
    new_secret_id: "{{ __vault_snapshot_creates_approle }}"
    current_secret_id: "{{ __vault_snapshot_previous_secret_id | default(omit, true) }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_snapshot_admin_options }}"
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  delegate_to: localhost
  become: false
  no_log: true
  register: __vault_snapshot_access
  # Run for one host at a time, because OpenBao rejects concurrent transactions on the same AppRole.
  throttle: 1
  failed_when: false

# The previous task uses no_log, which also hides its error message.
- name: Fail if access could not be granted
  ansible.builtin.fail:
    msg: "{{ __vault_snapshot_access.msg }}"
  when: __vault_snapshot_access.role_id is not defined

- name: Check the secret ID before the agent uses it
  # A stopped standby has no server to log in to.
  when: __vault_snapshot_creates_approle and not ansible_check_mode and not __vault_snapshot_site.stopped
  block:
    # In check mode, this module only logs in and revokes its token. Unlike the agent, it also logs in on a standby.
    - name: Log in to Vault from the host
      custodes.security_dr.vault_raft_snapshot:
        dest: "{{ vault_snapshot_state_directory }}/unused.snap"
        secret_id: "{{ __vault_snapshot_access.secret_id | default(__vault_snapshot_previous_secret_id, true) }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_snapshot_login_options }}"
      vars:
        ansible_python_interpreter: "{{ __vault_snapshot_interpreter }}"
      check_mode: true
      no_log: true
      register: __vault_snapshot_login
      changed_when: false
      failed_when: false

    - name: Fail if the host cannot log in
      ansible.builtin.fail:
        msg: >-
          Cannot log in to Vault from this host: {{ __vault_snapshot_login.msg }} The secret ID on the host was not changed.
          If Vault rejected the source address, set vault_snapshot_bound_cidrs to the addresses that Vault sees, and run the role again.
          If vault_snapshot_bound_cidrs is wrong, Vault also rejects the existing secret IDs.
      when: __vault_snapshot_login.path is not defined

- name: Write the secret ID for systemd
  ansible.builtin.copy:
    content: "{{ __vault_snapshot_access.secret_id }}"
    dest: "{{ __vault_snapshot_credentials_directory }}/vault-secret-id"
    owner: root
    group: root
    mode: "0600"
  no_log: true
  diff: false
  when: __vault_snapshot_access.secret_id | default('', true) | length > 0

# If this task fails or does not run, the next run of the role destroys the replaced secret ID.
- name: Destroy the replaced secret ID
  custodes.security_dr.vault_snapshot_access:
    policy: "{{ vault_snapshot_policy }}"
    role: "{{ vault_snapshot_approle }}"
    recovery_role: "{{ vault_snapshot_recovery_role | default(omit, true) }}"
    approle_mount: "{{ vault_snapshot_approle_mount }}"
    bound_cidrs: "{{ vault_snapshot_bound_cidrs }}"
    secret_id_ttl: "{{ vault_snapshot_secret_id_ttl }}"
    current_secret_id: "{{ __vault_snapshot_access.secret_id }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_snapshot_admin_options }}"
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  delegate_to: localhost
  become: false
  no_log: true
  register: __vault_snapshot_destroyed
  throttle: 1
  failed_when: false
  when: __vault_snapshot_access.secret_id | default('', true) | length > 0 and __vault_snapshot_previous_secret_id | length > 0

- name: Fail if the replaced secret ID is still valid
  ansible.builtin.fail:
    msg: >-
      Cannot destroy the replaced secret ID: {{ __vault_snapshot_destroyed.msg }} The host has the new secret ID. Fix the cause, and run the role again.
  when: __vault_snapshot_destroyed is not skipped and __vault_snapshot_destroyed.role_id is not defined

- name: Warn if the secret ID works from any address
  ansible.builtin.debug:
    msg: >-
      WARNING: The secret ID of this host works from any address, because the role cannot predict the address that Vault sees.
      Set vault_snapshot_bound_cidrs to the networks of the hosts, or of their NAT gateways or load balancers.
  when: __vault_snapshot_creates_approle and vault_snapshot_bound_cidrs | length == 0 and __vault_snapshot_secret_id_cidrs | length == 0

- name: Warn if the secret ID never expires
  ansible.builtin.debug:
    msg: >-
      WARNING: The secret IDs of the agents never expire, because only a run of this role can replace them.
      If you run the role on a schedule, set vault_snapshot_secret_id_ttl to at least three times the interval.
  when: __vault_snapshot_creates_approle and vault_snapshot_secret_id_ttl | custodes.security_dr.duration('vault_snapshot_secret_id_ttl', whole=true) == 0
  run_once: true

- name: Show when the secret ID expires
  ansible.builtin.debug:
    msg: >-
      WARNING: The secret ID of this host expires at {{ __vault_snapshot_access.secret_id_expires_at }}, and backups fail after that time.
      To replace the secret ID, run this role again in the second half of its lifetime.
  when: __vault_snapshot_access.secret_id_expires_at | default('', true) | length > 0

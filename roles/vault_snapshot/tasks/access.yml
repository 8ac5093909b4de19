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

- name: Create the policy and the AppRole in Vault
  custodes.security_dr.vault_snapshot_access:
    policy: "{{ vault_snapshot_policy }}"
    role: "{{ vault_snapshot_approle if __vault_snapshot_creates_approle else omit }}"
    recovery_role: "{{ vault_snapshot_recovery_role | default(omit, true) }}"
    approle_mount: "{{ vault_snapshot_approle_mount }}"
    bound_cidrs: "{{ vault_snapshot_bound_cidrs }}"
    secret_id_ttl: "{{ vault_snapshot_secret_id_ttl }}"
    new_secret_id: "{{ __vault_snapshot_creates_approle }}"
    current_secret_id: "{{ __vault_snapshot_current_secret_id.content | default('') | b64decode | trim | default(omit, true) }}"
  module_defaults:
    group/custodes.security_dr.vault: "{{ {'url': vault_snapshot_vault.url} | combine(vault_snapshot_admin) }}"
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  delegate_to: localhost
  become: false
  no_log: true
  register: __vault_snapshot_access
  # OpenBao rejects concurrent transactions on the same AppRole.
  throttle: 1
  failed_when: false

# The previous task uses no_log, which also hides its error message.
- name: Fail if access could not be granted
  ansible.builtin.fail:
    msg: "{{ __vault_snapshot_access.msg }}"
  when: __vault_snapshot_access.role_id is not defined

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

- name: Show when the secret ID expires
  ansible.builtin.debug:
    msg: >-
      WARNING: The secret ID of this host expires at {{ __vault_snapshot_access.secret_id_expires_at }}, and backups fail after that time.
      To replace the secret ID, run this role again in the second half of its lifetime.
  when: __vault_snapshot_access.secret_id_expires_at | default('', true) | length > 0

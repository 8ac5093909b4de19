---
- name: Check whether the host has a secret ID
  ansible.builtin.stat:
    path: "{{ __vault_snapshot_credentials_directory }}/vault-secret-id"
  register: __vault_snapshot_secret_id

- name: Create the policy and the AppRole in Vault
  custodes.security_dr.vault_snapshot_access:
    policy: "{{ vault_snapshot_policy }}"
    role: "{{ vault_snapshot_approle if __vault_snapshot_creates_approle else omit }}"
    recovery_role: "{{ vault_snapshot_recovery_role | default(omit, true) }}"
    approle_mount: "{{ vault_snapshot_approle_mount }}"
    bound_cidrs: "{{ vault_snapshot_bound_cidrs }}"
    new_secret_id: "{{ __vault_snapshot_creates_approle and not __vault_snapshot_secret_id.stat.exists }}"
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

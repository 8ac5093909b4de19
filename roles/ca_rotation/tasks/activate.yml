---
- name: Check that every host trusts the new root
  ansible.builtin.import_tasks: require_trust.yml

- name: Make the new root Vault's default issuer
  custodes.security_dr.ca_issuer:
    provider: vault_pki
    pki_mount: "{{ ca_rotation_mount }}"
    name: "{{ ca_rotation_new }}"
    state: active
  when: ca_rotation_provider == 'vault_pki'

- name: Run the operator's tasks to sign with the new root
  ansible.builtin.include_tasks: "{{ ca_rotation_activate_tasks | custodes.security_dr._operator_path('tasks') }}"
  when: ca_rotation_activate_tasks | length > 0

- name: Check that the CA signs with the new root
  ansible.builtin.import_tasks: probe.yml

---
- name: Read the issuers from Vault
  custodes.security_dr.ca_issuer_info:
    provider: vault_pki
    pki_mount: "{{ ca_rotation_mount }}"
  register: __ca_rotation_issuers

- name: Find the issuer of the old root
  ansible.builtin.set_fact:
    __ca_rotation_old_issuer: >-
      {{ __ca_rotation_issuers.issuers | selectattr('id', 'eq', ca_rotation_old) | list
      + __ca_rotation_issuers.issuers | selectattr('name', 'eq', ca_rotation_old) | list }}

- name: Fail if Vault has no issuer for the old root
  ansible.builtin.assert:
    that: __ca_rotation_old_issuer | length > 0
    fail_msg: >-
      {{ ca_rotation_mount }} has no issuer {{ ca_rotation_old }}. Available issuers: {{ __ca_rotation_issuer_names }}. Nothing was
      changed.
    quiet: true

- name: Fail if the certificate of the old root is invalid
  ansible.builtin.fail:
    msg: "Cannot read the old root {{ ca_rotation_old }}: {{ __ca_rotation_old_issuer[0].error }} Nothing was changed."
  when: __ca_rotation_old_issuer[0].error is not none

- name: Fail if the old root is already retired
  ansible.builtin.assert:
    that: __ca_rotation_old_issuer[0].state != 'retired' or ca_rotation_retire | length > 0
    fail_msg: >-
      {{ ca_rotation_old }} is already retired. Nothing was changed. To remove it from the trust stores of the hosts,
      set ca_rotation_retire to its name.
    quiet: true

- name: Check that Vault would accept the later steps
  custodes.security_dr._ca_forecast:
    pki_mount: "{{ ca_rotation_mount }}"
    new: "{{ ca_rotation_new | default(omit, true) }}"
    probes: "{{ ca_rotation_probes | selectattr('role', 'defined') | list }}"
    old: "{{ ca_rotation_old | default(omit, true) }}"
    ttl: "{{ ca_rotation_ttl }}"
    retire: "{{ ca_rotation_retire | length > 0 }}"
    has_activate_tasks: "{{ ca_rotation_activate_tasks | length > 0 }}"

- name: Create the new root
  custodes.security_dr.ca_issuer:
    provider: vault_pki
    pki_mount: "{{ ca_rotation_mount }}"
    name: "{{ ca_rotation_new }}"
    common_name: "{{ ca_rotation_common_name | default(ca_rotation_new, true) }}"
    ttl: "{{ ca_rotation_ttl }}"
    key_type: "{{ ca_rotation_key_type }}"
    old_root: "{{ __ca_rotation_old_issuer[0].certificate }}"
    state: prepared
  register: __ca_rotation_created

- name: Record the certificates of both roots
  ansible.builtin.set_fact:
    __ca_rotation_pem:
      old: "{{ __ca_rotation_old_issuer[0].certificate }}"
      new: "{{ __ca_rotation_created.issuer.certificate | default('') }}"

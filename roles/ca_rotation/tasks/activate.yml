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
  ansible.builtin.include_tasks: "{{ ca_rotation_activate_tasks }}"
  when: ca_rotation_activate_tasks | length > 0

- name: Request a test certificate from each Vault role
  custodes.security_dr.ca_issue_probe:
    provider: vault_pki
    pki_mount: "{{ item.mount | default(ca_rotation_mount) }}"
    role: "{{ item.role }}"
    name: "{{ item.name }}"
    ttl: 5m
  loop: "{{ ca_rotation_probes if ca_rotation_provider == 'vault_pki' else [] }}"
  loop_control:
    label: "{{ item.role }}"
  register: __ca_rotation_probe_results
  # This does not count as a change, because the certificate is only a test and its private key is discarded.
  changed_when: false

- name: Fail if a Vault role does not issue from the new root
  ansible.builtin.assert:
    that: __ca_rotation_fingerprints.new in item.issuer_fingerprints
    fail_msg: >-
      Vault's role {{ item.item.mount | default(ca_rotation_mount) }}/{{ item.item.role }} issues from
      {{ item.issuer }}, not from {{ ca_rotation_new }}. All hosts trust the new root, and the old root was not removed, so no connection is affected. Set
      the role's issuer_ref to default, or sign the intermediate CA with the new root. Then run the playbook again.
    quiet: true
  loop: "{{ __ca_rotation_probe_results.results }}"
  loop_control:
    label: "{{ item.item.role }}"

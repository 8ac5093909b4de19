---
# The probes do not count as changes, because the private keys of the test certificates are discarded.
- name: Verify a test certificate from each Vault role with the new root alone
  custodes.security_dr.ca_issue_probe:
    provider: vault_pki
    pki_mount: "{{ item.mount | default(__ca_rotation_state.settings.mount, true) }}"
    role: "{{ item.role }}"
    name: "{{ item.name }}"
    ttl: 5m
    root: "{{ __ca_rotation_directory }}/new.pem"
  loop: "{{ ca_rotation_probes | selectattr('role', 'defined') }}"
  changed_when: false

- name: Verify a test certificate from step-ca with the new root alone
  custodes.security_dr.ca_issue_probe:
    provider: step_ca
    url: "{{ ca_rotation_step_ca.url }}"
    ca_cert: "{{ ca_rotation_step_ca.ca_cert | default(__ca_rotation_directory ~ '/both.pem', true) | custodes.security_dr.controller_path }}"
    validate_certs: true
    provisioner: "{{ ca_rotation_step_ca.provisioner }}"
    provisioner_password: "{{ ca_rotation_step_ca.provisioner_password | string }}"
    name: "{{ item.name }}"
    root: "{{ __ca_rotation_directory }}/new.pem"
  loop: "{{ ca_rotation_probes | rejectattr('role', 'defined') }}"
  changed_when: false

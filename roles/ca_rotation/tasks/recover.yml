---
- name: Fail if the new root or the endpoints are not set
  ansible.builtin.assert:
    that:
      - ca_rotation_new | length > 0 and ca_rotation_endpoints | length > 0
      - ca_rotation_provider == 'vault_pki' or ca_rotation_new_file | length > 0
    fail_msg: >-
      Options are missing. Nothing was changed. Set ca_rotation_new to the name of the root (the issuer name in Vault),
      and ca_rotation_endpoints to all servers that use this CA. If ca_rotation_provider is 'files', also set
      ca_rotation_new_file.
    quiet: true

- name: Read the issuers from the rebuilt Vault
  custodes.security_dr.ca_issuer_info:
    provider: vault_pki
    pki_mount: "{{ ca_rotation_mount }}"
  register: __ca_rotation_issuers
  when: ca_rotation_provider == 'vault_pki'

- name: Find the active issuer
  ansible.builtin.set_fact:
    __ca_rotation_pem:
      new: "{{ __ca_rotation_signing_issuer[0].certificate | default('') }}"
  vars:
    __ca_rotation_active_issuers: "{{ __ca_rotation_issuers.issuers | selectattr('state', 'eq', 'active') }}"
    __ca_rotation_signing_issuer: >-
      {{ __ca_rotation_active_issuers | selectattr('id', 'eq', ca_rotation_new) | list
      + __ca_rotation_active_issuers | selectattr('name', 'eq', ca_rotation_new) | list }}
  when: ca_rotation_provider == 'vault_pki'

- name: Fail if the certificate of the new root is invalid
  ansible.builtin.fail:
    msg: >-
      Cannot read the certificate of {{ ca_rotation_new }} in {{ ca_rotation_mount }}. Nothing was changed. See the warning above.
  when: ca_rotation_provider == 'vault_pki' and not __ca_rotation_pem.new and ca_rotation_new in __ca_rotation_invalid_names
  vars:
    __ca_rotation_invalid_issuers: "{{ __ca_rotation_issuers.issuers | selectattr('error') }}"
    __ca_rotation_invalid_names: >-
      {{ __ca_rotation_invalid_issuers | map(attribute='id') | list + __ca_rotation_invalid_issuers | map(attribute='name') | list }}

- name: Fail if the new root is not the active issuer
  ansible.builtin.assert:
    that: __ca_rotation_pem.new | length > 0
    fail_msg: >-
      {{ ca_rotation_new }} is not the default issuer of {{ ca_rotation_mount }}. Available issuers:
      {{ __ca_rotation_issuer_names }}. Nothing was changed. Set ca_rotation_new to the default issuer, or prepare and
      activate the new root with the ca_issuer module.
    quiet: true
  when: ca_rotation_provider == 'vault_pki'

# The output of later tasks shows the content of the file.
- name: Fail if the file of the new root contains a private key
  ansible.builtin.fail:
    msg: "Cannot use {{ __ca_rotation_new_path }}: the file contains a private key. Nothing was changed. Provide a file with only the certificate."
  when: ca_rotation_provider == 'files' and 'PRIVATE KEY-----' in lookup('ansible.builtin.file', __ca_rotation_new_path) | custodes.security_dr.file_text

- name: Read the root from its file
  ansible.builtin.set_fact:
    __ca_rotation_pem:
      new: "{{ lookup('ansible.builtin.file', __ca_rotation_new_path) | custodes.security_dr.file_text }}"
  when: ca_rotation_provider == 'files'

- name: Check the hosts, the files and the probes
  ansible.builtin.import_tasks: check_options.yml
  vars:
    __ca_rotation_task_files: ["{{ ca_rotation_reload_pods_tasks | default('') }}"]

# The real run distributes the root first, because that is urgent.
- name: Check that Vault would accept the later steps
  custodes.security_dr._ca_forecast:
    pki_mount: "{{ ca_rotation_mount }}"
    new: "{{ ca_rotation_new | default(omit, true) }}"
    probes: "{{ ca_rotation_probes | selectattr('role', 'defined') | list }}"
  when: ansible_check_mode and ca_rotation_provider == 'vault_pki'

- name: Check the new root
  ansible.builtin.include_tasks: check_roots.yml

- name: Find the endpoints that need the new root as a client CA
  ansible.builtin.import_tasks: check_client_cas.yml
  vars:
    __ca_rotation_stage: planned
  when: ansible_check_mode

---
- name: Check the hosts, the files and the probes
  ansible.builtin.import_tasks: check_options.yml
  vars:
    __ca_rotation_task_files: ["{{ ca_rotation_activate_tasks | default('') }}", "{{ ca_rotation_reload_pods_tasks | default('') }}"]

- name: Create the new root in Vault without activating it
  ansible.builtin.include_tasks: prepare_vault_pki.yml
  when: ca_rotation_provider == 'vault_pki'

# The output of later tasks shows the content of the files.
- name: Fail if the file of a root contains a private key
  ansible.builtin.fail:
    msg: "Cannot use {{ item }}: the file contains a private key. Nothing was changed. Provide a file with only the certificate."
  loop: ["{{ __ca_rotation_old_path }}", "{{ __ca_rotation_new_path }}"]
  when: ca_rotation_provider == 'files' and 'PRIVATE KEY-----' in lookup('ansible.builtin.file', item) | custodes.security_dr.file_text

- name: Read both roots from their files
  ansible.builtin.set_fact:
    __ca_rotation_pem:
      old: "{{ lookup('ansible.builtin.file', __ca_rotation_old_path) | custodes.security_dr.file_text }}"
      new: "{{ lookup('ansible.builtin.file', __ca_rotation_new_path) | custodes.security_dr.file_text }}"
  when: ca_rotation_provider == 'files'

- name: Report the steps that check mode skips, because the new root does not exist yet
  ansible.builtin.debug:
    msg: "{{ ca_rotation_new }} would be created. Check mode cannot try the changes to trust stores and to Kubernetes until this root exists."
  when: __ca_rotation_pem.new | length == 0

- name: Check both roots
  ansible.builtin.include_tasks: check_roots.yml
  when: __ca_rotation_pem.new | length > 0

- name: Find the endpoints that the real run could not check
  when: ansible_check_mode
  block:
    - name: Write the old root to the directory
      ansible.builtin.copy:
        content: "{{ __ca_rotation_pem.old | trim }}\n"
        dest: "{{ __ca_rotation_directory }}/old.pem"
        mode: "0600"
      check_mode: false

    - name: Connect to every endpoint
      custodes.security_dr.tls_endpoint_info:
        endpoints: "{{ ca_rotation_endpoints }}"
        ca_cert: "{{ __ca_rotation_directory }}/old.pem"
      register: __ca_rotation_dry_scan

    - name: Fail if an endpoint presents no certificate
      ansible.builtin.fail:
        msg: >-
          Cannot read the certificates of {{ __ca_rotation_unread | map(attribute='name') | join(', ') }}:
          {{ __ca_rotation_unread | map(attribute='reason') | join(' ') }} Nothing was changed. Fix these servers, or correct ca_rotation_endpoints.
      vars:
        __ca_rotation_unread: "{{ __ca_rotation_dry_scan.certificates | rejectattr('serial', 'defined') | list }}"
      when: __ca_rotation_unread | length > 0

- name: Find the endpoints that need the new root as a client CA
  ansible.builtin.import_tasks: check_client_cas.yml
  vars:
    __ca_rotation_stage: planned
  when: ansible_check_mode

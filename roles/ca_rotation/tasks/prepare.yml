---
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

- name: Report that check mode ends here, because the new root does not exist yet
  ansible.builtin.debug:
    msg: "{{ ca_rotation_new }} would be created. Check mode cannot run the remaining steps until this root exists."
  when: __ca_rotation_pem.new | length == 0

- name: Check both roots
  ansible.builtin.include_tasks: check_roots.yml
  when: __ca_rotation_pem.new | length > 0

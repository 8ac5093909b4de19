---
# __vault_server_version_text contains the version that will be installed. If the text has no version number, the role only adds a note.
- name: Fail if this version needs a KMS plugin
  ansible.builtin.fail:
    msg: >-
      Cannot use {{ __vault_server_version_text | trim }}: OpenBao 2.7 and newer start with the {{ vault_server_seal_type }} seal only
      if its KMS plugin is installed. The active binary, the configuration and the running server were not changed. Set
      vault_server_kms_plugin, or stay on OpenBao 2.6.
  when: __vault_server_version_text | regex_search('[0-9]+[.][0-9]+') | default('0', true) is version('2.7', '>=')

- name: Note that the next version needs a KMS plugin
  custodes.security_dr._call:
    on_controller: terminal.remarks.note
    text: "OpenBao 2.7 has no built-in {{ vault_server_seal_type }} seal. Set vault_server_kms_plugin before you upgrade."

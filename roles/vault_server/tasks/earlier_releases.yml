---
# Prints all four paths if the active release is in /opt/vault/releases, and only root can write there. Vault's package gives
# /opt/vault to the user vault. Such a host gets its releases in the default directory, and its earlier releases stay in place.
- name: Check whether the host keeps its releases in the directory of an earlier default
  ansible.builtin.command: >-
    find /opt /opt/vault /opt/vault/releases {{ __vault_server_program }} -maxdepth 0 -user root
    ( -type d ! -perm /022 -o -lname /opt/vault/releases/* )
  register: __vault_server_earlier_releases
  changed_when: false
  failed_when: false
  check_mode: false

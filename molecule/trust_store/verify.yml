---
# Each file is one scenario. The order matters.
# The hosts are alike, so a play that leaves the trust stores unchanged runs on one host.
- name: Check that clients on every host accept only certificates issued by the old root
  ansible.builtin.import_playbook: verify/old_root_only.yml

- name: Check that hosts can trust both roots
  ansible.builtin.import_playbook: verify/both_roots.yml

- name: Check that a failed update is rolled back
  ansible.builtin.import_playbook: verify/failed_update.yml

- name: Check that the old root stays while a server may need it
  ansible.builtin.import_playbook: verify/invalid_changes.yml

- name: Check that the old root is removed when no server needs it
  ansible.builtin.import_playbook: verify/root_removal.yml

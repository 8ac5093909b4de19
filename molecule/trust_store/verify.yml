---
# Each file is one scenario. The order matters.
- name: Check that clients accept only certificates issued by the old root
  ansible.builtin.import_playbook: verify/old_root_only.yml

- name: Check that hosts can trust both roots
  ansible.builtin.import_playbook: verify/both_roots.yml

- name: Check that the old root is removed when no server needs it
  ansible.builtin.import_playbook: verify/root_removal.yml

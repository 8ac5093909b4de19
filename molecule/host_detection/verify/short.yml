---
# The part of long.yml that runs without LAB_EXTRA=1.
- name: Verify that a clean host has no findings
  ansible.builtin.import_playbook: clean_host.yml

- name: Verify that an intruder is found and reported once while the log store is down
  ansible.builtin.import_playbook: attacks.yml

---
# The part of long.yml that `make test` runs.
- name: Initialize a new cluster and write a secret
  ansible.builtin.import_playbook: initialize.yml

- name: Stop the third node
  ansible.builtin.import_playbook: stop_node.yml

- name: Verify that the timer takes a snapshot on the leader only
  ansible.builtin.import_playbook: nightly_snapshot.yml

- name: Verify that the canary runs beside the snapshot agent
  ansible.builtin.import_playbook: canary.yml

- name: Verify that the timer restores the snapshot without an operator
  ansible.builtin.import_playbook: restore_test.yml

- name: Remove Vault from the hosts, and rebuild the cluster from its store
  ansible.builtin.import_playbook: total_loss.yml

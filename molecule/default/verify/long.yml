---
# The life of a cluster, as an operator sees it. Each file depends on the state that the previous one leaves.
- name: Initialize a new cluster and write a secret
  ansible.builtin.import_playbook: initialize.yml

- name: Change the configuration without an interruption, one node at a time
  ansible.builtin.import_playbook: rolling_restart.yml

- name: Verify that the role refuses an invalid configuration
  ansible.builtin.import_playbook: refusals.yml

- name: Stop the third node
  ansible.builtin.import_playbook: stop_node.yml

- name: Verify that the role restarts no node while another one is down
  ansible.builtin.import_playbook: node_down.yml

- name: Verify that the timer takes a snapshot on the leader only
  ansible.builtin.import_playbook: nightly_snapshot.yml

- name: Verify that the canary runs beside the snapshot agent
  ansible.builtin.import_playbook: canary.yml

- name: Verify that the timer restores the snapshot without an operator
  ansible.builtin.import_playbook: restore_test.yml

- name: Remove Vault from the hosts, and rebuild the cluster from its store
  ansible.builtin.import_playbook: total_loss.yml

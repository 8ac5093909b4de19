---
# Tests from the operator's point of view. Each file is one test, and depends on the previous ones.
- name: Test that a healthy system sends only the heartbeat
  ansible.builtin.import_playbook: verify/healthy.yml

- name: Test the outage of a monitoring host and of one notification path
  ansible.builtin.import_playbook: verify/one_host_down.yml

# This test runs during the 90 seconds in which the alerts about the failed host are pending.
- name: Test the automatic rollback of a drill's fault
  ansible.builtin.import_playbook: verify/drill.yml

- name: Test that the alerts about the failed host arrive through the other notification path
  ansible.builtin.import_playbook: verify/alerts.yml

- name: Test that the watchdog alerts when the other host fails as well
  ansible.builtin.import_playbook: verify/both_hosts_down.yml

- name: Test that invalid configurations are refused
  ansible.builtin.import_playbook: verify/refused.yml

- name: Test the removal
  ansible.builtin.import_playbook: verify/uninstall.yml

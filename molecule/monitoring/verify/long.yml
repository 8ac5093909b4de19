---
# Tests from the operator's point of view. Each file is one test, and depends on the previous ones.
- name: Test that a healthy system sends only the heartbeat
  ansible.builtin.import_playbook: healthy.yml

- name: Test that an invalid configuration is refused
  ansible.builtin.import_playbook: refused.yml

- name: Test the outage of a monitoring host and of one notification path
  ansible.builtin.import_playbook: one_host_down.yml

# This test runs during the 90 seconds in which the alerts about the failed host are pending.
- name: Test the automatic rollback of a drill's fault
  ansible.builtin.import_playbook: drill.yml

- name: Test that the alerts about the failed host arrive through the other notification path
  ansible.builtin.import_playbook: alerts.yml

- name: Test that the watchdog alerts when the other host fails as well
  ansible.builtin.import_playbook: both_hosts_down.yml

- name: Test the removal
  ansible.builtin.import_playbook: uninstall.yml

- name: Test the deployment on an existing Prometheus
  ansible.builtin.import_playbook: existing.yml

---
# The part of long.yml that runs without LAB_EXTRA=1.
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

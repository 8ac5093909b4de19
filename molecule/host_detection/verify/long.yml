---
# Each file is one scenario from the operator's point of view. They run in this order and depend on each other.
# Both hosts report the intruder, which shows that they can share a webhook. One host is enough for the later failures.
- name: Verify that a clean host has no findings
  ansible.builtin.import_playbook: clean_host.yml

- name: Verify that an intruder is found and reported once while the log store is down
  ansible.builtin.import_playbook: attacks.yml

- name: Verify that failures of log store and webhooks neither lose nor repeat a finding
  ansible.builtin.import_playbook: delivery.yml

- name: Verify that an added webhook receives the queued events
  ansible.builtin.import_playbook: upgrade.yml

- name: Verify that a killed scan is repeated and that a modified baseline is reported
  ansible.builtin.import_playbook: timer.yml

- name: Verify that an uninstallation leaves only the data
  ansible.builtin.import_playbook: uninstall.yml

- name: Verify that an upgrade from an earlier release loses nothing and runs nothing twice
  ansible.builtin.import_playbook: released.yml

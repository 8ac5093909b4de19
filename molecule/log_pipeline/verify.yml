---
# Tests from the operator's point of view. Each file is one test, and depends on the previous ones.
- name: Test an outage of one backend
  ansible.builtin.import_playbook: verify/primary_outage.yml

- name: Test an outage of both backends, and a killed Fluent Bit
  ansible.builtin.import_playbook: verify/killed.yml

- name: Test the dead-letter queue
  ansible.builtin.import_playbook: verify/dead_letters.yml

- name: Test a planned token rotation and the replacement of a revoked token
  ansible.builtin.import_playbook: verify/token_rotation.yml

- name: Test that invalid options are refused and change nothing
  ansible.builtin.import_playbook: verify/refused.yml

- name: Test the removal of the pipeline, and a new deployment
  ansible.builtin.import_playbook: verify/uninstall.yml

- name: Test a rotation while Fluent Bit is stopped
  ansible.builtin.import_playbook: verify/rotation.yml

- name: Test journal namespaces, and the lines that journald suppresses
  ansible.builtin.import_playbook: verify/namespaces.yml

- name: Test a host on which another Fluent Bit runs, and a drop-in
  ansible.builtin.import_playbook: verify/takeover.yml

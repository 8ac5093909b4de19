---
- name: Fail unless every host trusts the new root
  ansible.builtin.assert:
    that: __ca_rotation_unverified_hosts | length == 0
    fail_msg: >-
      The playbook could not verify that these hosts trust {{ ca_rotation_new }}: {{ __ca_rotation_unverified_hosts | join(', ') }}. The
      CA and the server certificates were not changed. Make the hosts reachable, then run the playbook
      again without --limit.
    quiet: true

- name: Fail unless every ConfigMap has the new root
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options: "{{ __ca_rotation_configmap_check }}"
  when: ca_rotation_configmaps | length > 0

- name: Fail if an endpoint would reject the clients of the new root
  ansible.builtin.import_tasks: check_client_cas.yml
  vars:
    __ca_rotation_stage: trusted

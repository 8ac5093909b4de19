---
# The part of long.yml that runs without LAB_EXTRA=1. The story and the scenario protect cover the snapshot agent and a total loss.
- name: Initialize a new cluster and write a secret
  ansible.builtin.import_playbook: initialize.yml

- name: Take a snapshot for the restore test
  hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Save a snapshot in the bucket
      custodes.security_dr.vault_snapshot_backup:
        url: "{{ hostvars[groups['vault'] | first].vault_api_addr }}"
        ca_cert: "{{ lab_ca_file }}"
        token: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
        stores: ["{{ lab_bucket_store | combine({'kms_key_id': lab_kms_key_id}) }}"]
        state_directory: "{{ lab_directory }}/backup-state"

- name: Verify that the canary runs
  ansible.builtin.import_playbook: canary.yml

- name: Verify that the timer restores the snapshot without an operator
  ansible.builtin.import_playbook: restore_test.yml

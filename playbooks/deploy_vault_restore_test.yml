---
# Deploys a timer that proves the newest snapshot by restoring it on an isolated node.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_vault_restore_test
#
# Its variables are in docs/reference/playbook-variables.md#deploy_vault_restore_test.
#
# All other options are in roles/vault_restore_test/meta/argument_specs.yml. See docs/guides/backups.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_vault_restore_test
        optional: true
        allow_tags: true
        any_host_in: ["{{ vault_restore_test_hosts | default('vault_restore_test') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Deploy the restore test
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ vault_restore_test_hosts | default(hostvars['localhost'].vault_restore_test_hosts) | default('vault_restore_test')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: true
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  roles:
    - role: custodes.security_dr.vault_restore_test
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

---
# Deploys nightly verified snapshots on the hosts of a Vault cluster, or on a backup host.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_vault_snapshots
#
# Its variables are in docs/reference/playbook-variables.md#deploy_vault_snapshots.
#
# All other options are in roles/vault_snapshot/meta/argument_specs.yml. For alerts, see docs/guides/backups.md.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_vault_snapshots
        optional: true
        allow_tags: true
        any_host_in:
          - "{{ 'localhost' if vault_snapshot_kubernetes_manifest | default('') else vault_snapshot_hosts | default(__vault_snapshot_groups) }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always
      vars:
        __vault_snapshot_groups: "{{ 'vault:vault_site_b' if 'vault_site_b' in groups else 'vault' }}"

- name: Deploy Vault snapshots to hosts
  # The `hosts` keyword cannot use inventory variables directly. localhost inherits the variables of the `all` group, so read them from localhost.
  hosts: >-
    {{ vault_snapshot_hosts | default(hostvars['localhost'].vault_snapshot_hosts) | default(__vault_snapshot_groups)
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  vars:
    __vault_snapshot_groups: "{{ 'vault:vault_site_b' if 'vault_site_b' in groups else 'vault' }}"
  strategy: ansible.builtin.linear
  become: true
  pre_tasks:
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  tasks:
    - name: Deploy the agent
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_snapshot
  post_tasks:
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Write the CronJob for Vault on Kubernetes
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Write the Kubernetes manifest
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_snapshot
        tasks_from: kubernetes.yml
      when: vault_snapshot_kubernetes_manifest | default('') | length > 0

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

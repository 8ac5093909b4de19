---
# Installs, configures or upgrades Vault on the hosts in the inventory group `vault`.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_vault
#
# Its variables are in docs/reference/playbook-variables.md#deploy_vault.
#
# With hosts in the group `vault_site_b`, it deploys two sites: first the standby site, then the active one. --limit vault_site_b
# sets up site B and only reads from site A. See docs/guides/second-site.md.
#
# The playbook starts new nodes. Afterward, initialize them, or restore a snapshot with recover-vault.yml.
# The playbook restarts running nodes one at a time, the leader last, and only while all other nodes serve requests.
# If a node does not come back after its restart, the playbook fails and does not restart any more nodes.
# If the playbook fails or is killed, run it again to resume.
#
# --check shows the changes, and validates the new configuration with Vault. The options are in
# roles/vault_server/meta/argument_specs.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: deploy_vault
        optional: true
        allow_tags: true
        any_host_in: ["{{ vault_server_group | default('vault:vault_site_b' if 'vault_site_b' in groups else 'vault') }}"]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: End if a site.yml selects nothing of this playbook
      ansible.builtin.meta: end_play
      when: __custodes_start.is_left_out | default(false)
      tags: always

    - name: Find the active site
      ansible.builtin.import_tasks: tasks/active_site.yml
      vars:
        __active_site_strict: true
      when: hostvars['localhost'].vault_server_group | default('vault') in ['vault', 'vault_site_b']

# With one site, the next two plays have no hosts.
- name: Plan the deployment of two sites
  hosts: >-
    {{ (hostvars['localhost'].vault_server_group | default('vault_site_b:vault') if hostvars['localhost'].__vault_sites is defined else '!all')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the hosts of both sites
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_server
        tasks_from: plan_sites

    - name: Keep the order of the sites for the next plays
      ansible.builtin.set_fact:
        __deploy_standby: "{{ __vault_server_sites.standby or '!all' }}"
        __deploy_active: "{{ __vault_server_sites.active or '!all' }}"
      run_once: true # noqa: run-once[task]
      delegate_to: localhost
      delegate_facts: true

# An upgrade reaches the followers before their leader.
- name: Deploy the standby site
  hosts: "{{ hostvars['localhost'].__deploy_standby | default('!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  pre_tasks: &begin
    - name: Declare the changes
      ansible.builtin.import_tasks: tasks/begin_changes.yml
  tasks:
    - name: Run the role vault_server
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_server
  post_tasks: &end
    - name: Accept the changes
      ansible.builtin.import_tasks: tasks/end_changes.yml

- name: Deploy Vault
  hosts: >-
    {{ hostvars['localhost'].__deploy_active | default(vault_server_group) | default(hostvars['localhost'].vault_server_group) | default('vault')
    | custodes.security_dr._call('inputs.hosts.patterns') }}
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  # If a node is unreachable, the play upgrades no node, so that the nodes do not end up with different versions.
  any_errors_fatal: true
  pre_tasks: *begin
  tasks:
    - name: Run the role vault_server
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_server
  post_tasks: *end

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

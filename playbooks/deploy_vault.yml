---
# Installs, configures or upgrades Vault on the hosts in the inventory group `vault`.
#
#   ansible-playbook -i inventory custodes.security_dr.deploy_vault
#
# vault_server_group  Another inventory group, such as vault_dr. Set it with -e.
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
    - name: Check the selected hosts and tags
      ansible.builtin.import_tasks: tasks/check_limit.yml
      tags: always
      vars:
        __check_limit_allow_tags: true
        __check_limit_any_host_in: ["{{ vault_server_group | default('vault') }}"]

- name: Deploy Vault
  hosts: "{{ vault_server_group | default(hostvars['localhost'].vault_server_group) | default('vault') }}"
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  # If a node is unreachable, the play upgrades no node, so that the nodes do not end up with different versions.
  any_errors_fatal: true
  tasks:
    - name: Install and configure Vault, and restart it node by node
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_server

---
- name: Check the requirements
  ansible.builtin.import_tasks: preflight.yml

- name: Apply the recovery point objective
  ansible.builtin.import_tasks: objective.yml
  vars:
    __vault_snapshot_deployed_files: ["{{ __vault_snapshot_config_file }}", "/etc/systemd/system/{{ __vault_snapshot_unit }}.service"]

- name: Install the agent
  ansible.builtin.import_tasks: install.yml

- name: Read the site record
  ansible.builtin.slurp:
    src: /etc/custodes/site.json
  register: __vault_snapshot_site_record
  failed_when: false
  when: __vault_snapshot_has_sites and vault_snapshot_admin | length > 0

- name: Grant the agent access to Vault
  ansible.builtin.include_tasks: access.yml
  when: vault_snapshot_admin | length > 0

- name: Configure the agent
  ansible.builtin.import_tasks: configure.yml

- name: Enable the timer
  ansible.builtin.import_tasks: service.yml

- name: Verify the agent after a change
  ansible.builtin.include_tasks: verify.yml
  when: vault_snapshot_verify | bool

# This follows the verification, so that the stores have a snapshot that a standby can stage.
- name: Keep the standby site ready
  ansible.builtin.include_tasks: standby.yml
  when: __vault_snapshot_has_sites

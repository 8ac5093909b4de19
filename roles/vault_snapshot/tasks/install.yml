---
- name: Install the Python packages
  ansible.builtin.import_tasks: python.yml

- name: Create the user that takes the snapshots
  ansible.builtin.user:
    name: "{{ __vault_snapshot_user }}"
    system: true
    home: "{{ '/var/lib/custodes/vault-snapshot' if vault_snapshot_name else vault_snapshot_state_directory }}"
    create_home: false
    shell: /usr/sbin/nologin
  register: __vault_snapshot_user_created

- name: Create the directories for the agent's configuration
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    owner: root
    group: root
    mode: "{{ item.mode }}"
  loop:
    - {path: /etc/custodes, mode: "0755"}
    - {path: "{{ __vault_snapshot_config_file | dirname }}", mode: "0755"}
    - {path: "{{ __vault_snapshot_credentials_directory }}", mode: "0700"}

- name: Install the snapshot agent
  custodes.security_dr.agent_install:
    path: "{{ __vault_snapshot_agent }}"
    interpreter: "{{ __vault_snapshot_interpreter }}"
  register: __vault_snapshot_installed

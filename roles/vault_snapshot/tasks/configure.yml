---
# Host detection and the watchdog keep their root-owned state here, so the agent's user must not own this directory.
- name: Create the shared state directory
  custodes.security_dr.safe_directory:
    path: /var/lib/custodes
    owner: root
    group: root
    mode: "0755"
  when: vault_snapshot_state_directory | normpath | dirname == '/var/lib/custodes'

- name: Create the directories for snapshots and state
  custodes.security_dr.safe_directory:
    path: "{{ item }}"
    owner: "{{ __vault_snapshot_user }}"
    group: "{{ __vault_snapshot_user }}"
    mode: "0700"
  loop: "{{ [vault_snapshot_state_directory] + __vault_snapshot_directories }}"

- name: Write the credentials for systemd
  ansible.builtin.copy:
    content: "{{ item.value }}"
    dest: "{{ __vault_snapshot_credentials_directory }}/{{ item.key }}"
    owner: root
    group: root
    mode: "0600"
  loop: "{{ vault_snapshot_credentials | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  no_log: true
  diff: false
  register: __vault_snapshot_credentials_written

# The copy module makes a new file readable by all users for a moment. If the file exists, the module keeps its mode.
- name: Create a private file for the configuration
  ansible.builtin.copy:
    content: ""
    dest: "{{ __vault_snapshot_config_file }}"
    force: false
    owner: root
    group: root
    mode: "0600"
  diff: false

- name: Configure the agent
  ansible.builtin.copy:
    content: "{{ __vault_snapshot_config | to_nice_json(sort_keys=true) }}\n"
    dest: "{{ __vault_snapshot_config_file }}"
    owner: root
    group: "{{ __vault_snapshot_user }}"
    mode: "0640"
    validate: "{{ __vault_snapshot_agent }} snapshot --check-config --config %s"
  environment:
    CREDENTIALS_DIRECTORY: "{{ __vault_snapshot_credentials_directory }}"
  # The configuration may contain a secret.
  diff: false
  register: __vault_snapshot_configured

- name: Give the agent access to the metrics directory
  ansible.builtin.include_tasks: metrics.yml
  # In check mode, the user and its group may not exist yet.
  when:
    - vault_snapshot_metrics_directory | length > 0
    - not (ansible_check_mode and __vault_snapshot_user_created is changed)

---
- name: Install the packages for virtual environments
  ansible.builtin.package:
    name: "{{ __vault_snapshot_packages[ansible_facts['os_family']] | default([]) }}"
    state: present

- name: Create the user that takes the snapshots
  ansible.builtin.user:
    name: "{{ __vault_snapshot_user }}"
    system: true
    home: "{{ vault_snapshot_state_directory }}"
    create_home: false
    shell: /usr/sbin/nologin
  register: __vault_snapshot_user_created

- name: Create the directories for the agent and its configuration
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    owner: root
    group: root
    mode: "{{ item.mode }}"
  loop:
    - {path: "{{ __vault_snapshot_home }}", mode: "0755"}
    - {path: "{{ __vault_snapshot_config_file | dirname }}", mode: "0755"}
    - {path: "{{ __vault_snapshot_credentials_directory }}", mode: "0700"}

- name: Copy the wheels to the host
  ansible.builtin.copy:
    src: "{{ vault_snapshot_wheels }}/"
    dest: "{{ __vault_snapshot_home }}/wheels/"
    owner: root
    group: root
    mode: "0644"
    directory_mode: "0755"
  when: vault_snapshot_wheels | length > 0

- name: Copy the list of pinned Python packages to the host
  ansible.builtin.copy:
    src: "{{ vault_snapshot_requirements }}"
    dest: "{{ __vault_snapshot_home }}/requirements.lock"
    owner: root
    group: root
    mode: "0644"

# --only-binary prevents builds from source, because pip does not check the hashes of build dependencies.
- name: Install the Python packages in the virtual environment
  ansible.builtin.pip:
    requirements: "{{ __vault_snapshot_home }}/requirements.lock"
    virtualenv: "{{ __vault_snapshot_home }}/venv"
    virtualenv_command: "{{ vault_snapshot_python }} -m venv"
    extra_args: >-
      --require-hashes --only-binary=:all:
      {{ ('--no-index --find-links ' ~ __vault_snapshot_home ~ '/wheels') if vault_snapshot_wheels | length > 0 else '' }}
  # Without this variable, each of the module's three pip commands can query the package index for a newer pip.
  environment:
    PIP_DISABLE_PIP_VERSION_CHECK: "1"
  register: __vault_snapshot_packages_installed
  # Skip this task in check mode, where the pip module always reports a change. The previous task already reports whether the package list changed.
  when: not ansible_check_mode

- name: Install the snapshot agent
  custodes.security_dr.agent_install:
    path: "{{ __vault_snapshot_agent }}"
    interpreter: "{{ __vault_snapshot_interpreter }}"
  register: __vault_snapshot_installed

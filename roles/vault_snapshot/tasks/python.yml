---
# The roles vault_canary and vault_restore_test also run these tasks. __vault_snapshot_needs has the Packages of vault/protection/work.py.
- name: Gather the operating system family if the play has not gathered it
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts['os_family'] is not defined or ansible_facts['python'] is not defined

- name: Install the packages for virtual environments
  ansible.builtin.package:
    name: "{{ __vault_snapshot_packages[ansible_facts['os_family']] | default([]) }}"
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.

- name: Create the directory for the virtual environment
  ansible.builtin.file:
    path: "{{ __vault_snapshot_home }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Copy the wheels to the host
  ansible.builtin.copy:
    src: "{{ vault_snapshot_wheels | custodes.security_dr._call('inputs.paths.operator_path', 'files') }}/"
    dest: "{{ __vault_snapshot_home }}/wheels/"
    owner: root
    group: root
    mode: "0644"
    directory_mode: "0755"
  when: vault_snapshot_wheels | length > 0

# The copy module makes a new file readable by all users for a moment. If the file exists, the module keeps its mode.
- name: Create a private file for the package list
  ansible.builtin.copy:
    content: ""
    dest: "{{ __vault_snapshot_home }}/requirements.lock"
    force: false
    owner: root
    group: root
    mode: "0600"
  diff: false

- name: Copy the list of pinned Python packages to the host
  ansible.builtin.copy:
    src: "{{ omit if __vault_snapshot_has_list else __vault_snapshot_lock_file }}"
    content: "{{ __vault_snapshot_list if __vault_snapshot_has_list else omit }}"
    dest: "{{ __vault_snapshot_home }}/requirements.lock"
    owner: root
    group: root
    mode: "0600"
  # A custom list may contain the credentials of a package index. Syslog would get its SHA-1, which lets a reader guess a password.
  diff: false
  no_log: "{{ '://' in (__vault_snapshot_list if __vault_snapshot_has_list else __vault_snapshot_custom_lock) }}"

- name: Copy the list of the packages for Azure, Google Cloud Storage and age
  ansible.builtin.copy:
    src: optional.lock
    dest: "{{ __vault_snapshot_home }}/optional.lock"
    owner: root
    group: root
    mode: "0644"
  when: __vault_snapshot_needs.needs_optional | default(false) and vault_snapshot_requirements == 'requirements.lock'
  register: __vault_snapshot_optional

- name: Copy the list of the packages for the archive of the Raft log
  ansible.builtin.copy:
    src: log.lock
    dest: "{{ __vault_snapshot_home }}/log.lock"
    owner: root
    group: root
    mode: "0644"
  when: __vault_snapshot_needs.needs_log | default(false) and vault_snapshot_requirements == 'requirements.lock'
  register: __vault_snapshot_log_lock

# protect_vault creates a virtual environment without pip.
- name: Create the virtual environment, or add pip to it
  ansible.builtin.command:
    # With a stricter umask, the agent's user could not use the environment.
    argv: [sh, -c, 'umask 022 && exec "$@"', sh, "{{ vault_snapshot_python }}", -I, -m, venv, "{{ __vault_snapshot_home }}/venv"]
    creates: "{{ __vault_snapshot_home }}/venv/bin/pip"

# --only-binary prevents builds from source, because pip does not check the hashes of build dependencies.
- name: Install the Python packages in the virtual environment
  ansible.builtin.pip:
    requirements: "{{ __vault_snapshot_home }}/requirements.lock"
    virtualenv: "{{ __vault_snapshot_home }}/venv"
    umask: "0022"
    # By default, the module runs Python in /tmp, where any user can plant a Python module.
    chdir: "{{ __vault_snapshot_home }}"
    extra_args: >-
      {{ '' if __vault_snapshot_has_list else '--require-hashes --only-binary=:all:' }}
      {{ '' if __vault_snapshot_optional is skipped else '--requirement optional.lock' }}
      {{ '' if __vault_snapshot_log_lock is skipped else '--requirement log.lock' }}
      {{ ('--no-index --find-links ' ~ __vault_snapshot_home ~ '/wheels') if vault_snapshot_wheels | length > 0 else '' }}
  # Without this variable, each of the module's three pip commands can query the package index for a newer pip.
  environment:
    PIP_DISABLE_PIP_VERSION_CHECK: "1"
  register: __vault_snapshot_packages_installed
  # pip prints the URL of the package index, which may contain a token. The next task reports a failure.
  no_log: true
  failed_when: false
  # Skip this task in check mode, where the pip module always reports a change. The previous task already reports whether the package list changed.
  when: not ansible_check_mode

- name: Fail if pip failed
  ansible.builtin.fail:
    msg: >-
      Cannot install the Python packages: {{ __vault_snapshot_packages_installed.msg | default('no message')
      | custodes.security_dr._call('inputs.secrets.hide_secrets') }}
  # The pip module returns its requirements option only if it succeeds.
  when:
    - not ansible_check_mode
    - __vault_snapshot_packages_installed.requirements is not defined

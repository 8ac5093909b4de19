---
- name: Fail if the repository address contains credentials
  ansible.builtin.fail:
    msg: >-
      Cannot add the repository: fluent_bit_repository contains credentials, and every user can read the repository file.
      Nothing was changed. Add the repository yourself, and set fluent_bit_repository to an empty string.
  # A token in the path of a URL is recognized only in a command.
  when: "{'url': fluent_bit_repository, 'command': fluent_bit_repository} | custodes.security_dr._call('inputs.secrets.inline_secrets') | length > 0"

- name: Gather the operating system facts
  ansible.builtin.setup:
    gather_subset: [min]
  when: fluent_bit_repository | length > 0 and ansible_facts['os_family'] is not defined

- name: Fail if the role cannot add a repository on this distribution
  ansible.builtin.fail:
    msg: >-
      Cannot add the repository on {{ ansible_facts['distribution'] }} {{ ansible_facts['distribution_major_version'] }}:
      the role knows no apt or dnf repository of Fluent Bit for this distribution. Nothing was changed.
      Add the repository yourself, and set fluent_bit_repository to an empty string.
  when: fluent_bit_repository | length > 0 and __fluent_bit_repository_directory | length == 0

# Before ansible-core 2.20, deb822_repository cannot install this package itself.
- name: Install the Python package for apt repositories
  ansible.builtin.apt:
    name: python3-debian
    cache_valid_time: 86400
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.
  when: fluent_bit_repository | length > 0 and ansible_facts['os_family'] == 'Debian'
  register: __fluent_bit_python_debian

- name: Add the package repository for apt
  ansible.builtin.deb822_repository:
    name: fluent-bit
    uris: "{{ fluent_bit_repository }}/{{ __fluent_bit_repository_directory }}/{{ ansible_facts['distribution_release'] }}"
    suites: "{{ ansible_facts['distribution_release'] }}"
    components: main
    signed_by: "{{ fluent_bit_repository }}/fluentbit.key"
  when:
    - __fluent_bit_python_debian is not skipped
    - not (ansible_check_mode and __fluent_bit_python_debian is changed)
  register: __fluent_bit_repository

- name: Add the package repository for dnf
  ansible.builtin.yum_repository:
    name: fluent-bit
    description: Fluent Bit
    # The repositories have only major versions, but $releasever can be 9.4 or 2023.6.20250107.
    baseurl: "{{ fluent_bit_repository }}/{{ __fluent_bit_repository_directory }}/{{ ansible_facts['distribution_major_version'] }}/"
    gpgcheck: true
    gpgkey: "{{ fluent_bit_repository }}/fluentbit.key"
  # This module always returns the previous file, which may contain a password.
  no_log: true
  when: fluent_bit_repository | length > 0 and ansible_facts['os_family'] == 'RedHat'

- name: Update the apt package index
  ansible.builtin.apt:
    update_cache: true
  when: __fluent_bit_repository is changed # noqa: no-handler

- name: Install the Fluent Bit package
  ansible.builtin.package:
    name: "{{ __fluent_bit_package }}"
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.
  # In check mode, the repository may not exist yet.
  when: not (ansible_check_mode and fluent_bit_repository | length > 0)

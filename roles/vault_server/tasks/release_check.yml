---
# Root runs the program through a symbolic link. A user with write access to one of these directories could replace the
# program.
- name: Read the owners and modes of the release and of all directories above it
  ansible.builtin.command:
    argv: [namei, -l, "{{ __vault_server_release_file }}", "{{ __vault_server_release_file }}.sha256"]
  register: __vault_server_release_owners
  changed_when: false
  check_mode: false
  # Exit code 1 means that some paths do not exist yet.
  failed_when: __vault_server_release_owners.rc not in [0, 1]

- name: Fail if another user could replace the program
  ansible.builtin.fail:
    msg: >-
      Cannot install {{ __vault_server_traits.title }} in {{ lookup('ansible.builtin.vars', __vault_server_directory_option) }}:
      users other than root have write access
      ({{ __vault_server_release_writable | join(', ') }}), but root runs the program. Nothing was changed. Set
      {{ __vault_server_directory_option }} to a directory that only root can write to (including its parent directories), such
      as a directory in /usr/local/lib.
  when: __vault_server_release_writable | length > 0

- name: Verify the checksum of the release, if it exists
  ansible.builtin.command:
    argv: [sha256sum, -c, "{{ __vault_server_release_record }}"]
    # Omit stdin if sha256sum reads the checksum from a file. Otherwise, sha256sum could exit before Ansible writes to stdin, and the task
    # would fail with a broken pipe.
    stdin: "{{ __vault_server_sum ~ '  ' ~ __vault_server_release_file if __vault_server_release_record == '-' else omit }}"
  register: __vault_server_release
  changed_when: false
  failed_when: false
  check_mode: false

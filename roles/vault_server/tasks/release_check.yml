---
# Root runs the program through a symbolic link to the release. A user with write access to any directory above the release could
# replace the program.
- name: Read the owners and modes of the release and of all directories above it
  ansible.builtin.command:
    argv: [namei, -l, "{{ __vault_server_release_file }}", "{{ __vault_server_release_file }}.sha256"]
  register: __vault_server_release_owners
  changed_when: false
  check_mode: false
  # Exit code 1 means that some paths do not exist yet.
  failed_when: __vault_server_release_owners.rc not in [0, 1]

# If a file has an ACL, the group write bit can mean that any other user has write access. namei does not show ACLs, but ls marks them with a plus sign.
- name: Search for ACLs on the release and on all directories above it
  ansible.builtin.command:
    argv:
      - sh
      - -c
      - |
        list() (
          if [ -L "$1" ] && [ "$2" -lt 8 ]; then
            target=$(readlink "$1")
            case $target in /*) ;; *) target=$(dirname "$1")/$target ;; esac
            list "$target" $(($2 + 1))
          fi
          if [ -e "$1" ]; then ls -ld -- "$1"; fi
          if [ "$(dirname "$1")" != "$1" ]; then list "$(dirname "$1")" "$2"; fi
        )
        list "$1" 0 && list "$1.sha256" 0
      - sh
      - "{{ __vault_server_release_file }}"
    expand_argument_vars: false
  register: __vault_server_release_acls
  changed_when: false
  check_mode: false
  when: __vault_server_release_owners.stdout_lines | select('match', '[d-].{4}w') | list | length > 0

- name: Fail if another user could replace the program
  ansible.builtin.fail:
    msg: >-
      Cannot install {{ __vault_server_traits.title }} in {{ lookup('ansible.builtin.vars', __vault_server_directory_option) }}:
      users other than root have write access
      ({{ __vault_server_release_writable | join(', ') }}), but root runs the program. Nothing was changed. Set
      {{ __vault_server_directory_option }} to a directory that only root can write to (including its parent directories), such
      as a directory in /usr/local/lib.
  when: __vault_server_release_writable | length > 0

# The stat module uses the SHA instructions of the CPU, so it is several times faster than Debian's sha256sum.
- name: Read the checksum of the release, if it exists
  ansible.builtin.stat:
    path: "{{ __vault_server_release_file }}"
    checksum_algorithm: sha256
    follow: true
  register: __vault_server_release

- name: Read the recorded checksum of the release, if it exists
  ansible.builtin.slurp:
    src: "{{ __vault_server_release_file }}.sha256"
  register: __vault_server_release_record
  failed_when: false
  when: __vault_server_archive | length > 0

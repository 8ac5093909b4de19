---
- name: Check that the program runs
  ansible.builtin.command:
    argv: ["{{ __vault_server_release_file }}", version]
  changed_when: false
  register: __vault_server_version
  when: not ansible_check_mode

- name: Fail if the program is another product
  ansible.builtin.fail:
    msg: >-
      Cannot install {{ __vault_server_traits.title }}: the program is {{ __vault_server_version.stdout
      | custodes.security_dr._call('inputs.secrets.hide_secrets') }}.
      It was not activated. Set vault_product to vault or openbao to match the program.
  when: not ansible_check_mode and __vault_server_traits.title not in __vault_server_version.stdout

- name: Check whether the release needs a KMS plugin
  ansible.builtin.include_tasks: check_plugin.yml
  vars:
    # In check mode, the program does not run, so the task uses the name of the archive, which usually contains the version.
    __vault_server_version_text: "{{ __vault_server_version.stdout | default(__vault_server_archive | urlsplit('path') | basename) | split('(') | first }}"
  when: __vault_server_lacks_plugin

- name: Read the link to the active release
  ansible.builtin.stat:
    path: "{{ __vault_server_program }}"
    get_checksum: false
  register: __vault_server_previous_link

- name: Check the mounts before another release is activated
  ansible.builtin.include_tasks: check_mounts.yml
  vars:
    __vault_server_next_version: >-
      {{ __vault_server_version.stdout | default(__vault_server_archive | urlsplit('path') | basename) | regex_search('[0-9]+[.][0-9.]+') or '0' }}
  when: __vault_server_has_data and __vault_server_previous_link.stat.lnk_target | default('') != __vault_server_release_file

- name: Link the program to the release
  ansible.builtin.file:
    path: "{{ __vault_server_program }}"
    src: "{{ __vault_server_release_file }}"
    state: link
    # force is needed in check mode, where the release file may not exist yet.
    force: true

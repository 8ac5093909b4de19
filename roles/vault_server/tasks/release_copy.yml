---
- name: Create the release directory
  ansible.builtin.file:
    path: "{{ __vault_server_release_file | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Copy the program to the release directory
  ansible.builtin.copy:
    src: "{{ __vault_server_source }}"
    dest: "{{ __vault_server_release_file }}"
    remote_src: "{{ __vault_server_source_on_host }}"
    owner: root
    group: root
    mode: "{{ __vault_server_copy_mode | default('0755') }}"
  when: not ansible_check_mode

# Later runs verify the installed program with this file (in sha256sum format), because the archive's checksum does not apply to the unpacked program.
- name: Record the checksum of the program
  ansible.builtin.copy:
    content: "{{ __vault_server_program_sum }}  {{ __vault_server_release_file }}\n"
    dest: "{{ __vault_server_release_file }}.sha256"
    owner: root
    group: root
    mode: "0644"
  when: not ansible_check_mode

- name: Read the checksum of the copied program
  ansible.builtin.stat:
    path: "{{ __vault_server_release_file }}"
    checksum_algorithm: sha256
  register: __vault_server_release_copy
  when: not ansible_check_mode

- name: Fail if the copied program has the wrong checksum
  ansible.builtin.fail:
    msg: >-
      Cannot install {{ __vault_server_source }}: its copy {{ __vault_server_release_file }} does not have the checksum
      {{ __vault_server_program_sum }}. The copy was not activated. Find out why the file changed, then run the playbook again.
  when:
    - not ansible_check_mode
    - __vault_server_release_copy.stat.checksum | default('') != __vault_server_program_sum

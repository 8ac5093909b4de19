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
    mode: "0755"
  when: not ansible_check_mode and not __vault_server_source_is_untrusted | default(false)

# Another user could replace the source with a setuid program, a directory, a FIFO or a link to a secret. The copy module would keep a
# setuid bit. dd copies only the expected number of bytes, and the copy is neither public nor executable until it is verified.
- name: Copy the content of the program to a private file in the release directory
  ansible.builtin.command:
    argv:
      - sh
      - -c
      - umask 077 && rm -f -- "$2" && dd if="$1" of="$2" bs=1M count="$3" iflag=count_bytes,fullblock,nofollow,nonblock conv=excl
      - sh
      - "{{ __vault_server_stat.stat.path }}"
      - "{{ __vault_server_release_file }}"
      - "{{ __vault_server_stat.stat.size | string }}"
    expand_argument_vars: false
  changed_when: true
  when: not ansible_check_mode and __vault_server_source_is_untrusted | default(false)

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

---
- name: Read the checksum of the program on the controller
  ansible.builtin.stat:
    path: "{{ __vault_server_binary }}"
    checksum_algorithm: sha256
  register: __vault_server_stat_local
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: not vault_server_binary_on_host | bool

- name: Read the checksum of the program on the host
  ansible.builtin.stat:
    path: "{{ __vault_server_binary }}"
    checksum_algorithm: sha256
  register: __vault_server_stat_remote
  when: vault_server_binary_on_host | bool

- name: Install the release from the binary
  vars:
    __vault_server_stat: "{{ __vault_server_stat_remote if vault_server_binary_on_host | bool else __vault_server_stat_local }}"
    __vault_server_sum: "{{ __vault_server_stat.stat.checksum | default('') }}"
  block:
    - name: Fail if the program is missing or has the wrong checksum
      ansible.builtin.fail:
        msg: >-
          Cannot install {{ __vault_server_binary }}: the file {{ 'does not exist' if __vault_server_sum | length == 0
          else 'has the checksum ' ~ __vault_server_sum ~ ', but vault_server_checksum is ' ~ vault_server_checksum }}. Nothing was changed.
          Correct vault_server_binary or vault_server_checksum.
      when: __vault_server_sum | length == 0 or vault_server_checksum | split(':') | last != __vault_server_sum

    - name: Check whether the release from the binary is already installed
      ansible.builtin.include_tasks: release_check.yml

    - name: Copy the program if the release is missing or modified
      ansible.builtin.include_tasks: release_copy.yml
      vars:
        __vault_server_source: "{{ __vault_server_binary }}"
        __vault_server_source_on_host: "{{ vault_server_binary_on_host | bool }}"
        __vault_server_program_sum: "{{ __vault_server_sum }}"
        __vault_server_source_is_untrusted: "{{ vault_server_binary_on_host | bool }}"
      when: not __vault_server_release_intact

    - name: Allow all users to run the verified program
      ansible.builtin.file:
        path: "{{ __vault_server_release_file }}"
        mode: "0755"
      when: vault_server_binary_on_host | bool and not ansible_check_mode

    - name: Activate the release from the binary
      ansible.builtin.include_tasks: release_use.yml

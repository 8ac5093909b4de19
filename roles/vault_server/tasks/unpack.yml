---
- name: Unpack the archive and copy the program
  block:
    - name: Create a temporary directory for the archive
      ansible.builtin.tempfile:
        state: directory
        prefix: vault-
      register: __vault_server_unpack

    - name: Download the archive
      ansible.builtin.get_url:
        url: "{{ __vault_server_archive }}"
        dest: "{{ __vault_server_unpack.path }}/archive"
        checksum: sha256:{{ __vault_server_sum }}
        mode: "0600"
      when: __vault_server_archive is match('https?://')

    - name: Copy the archive
      ansible.builtin.copy:
        src: "{{ __vault_server_archive }}"
        dest: "{{ __vault_server_unpack.path }}/archive"
        mode: "0600"
      when: __vault_server_archive is not match('https?://')

    - name: Verify the checksum of the archive
      ansible.builtin.stat:
        path: "{{ __vault_server_unpack.path }}/archive"
        checksum_algorithm: sha256
      register: __vault_server_copied
      failed_when: __vault_server_copied.stat.checksum != __vault_server_sum

    # An archive can set the owner and mode of the directory that it is unpacked in. The parent directory stays private.
    - name: Create a directory for the content of the archive
      ansible.builtin.file:
        path: "{{ __vault_server_unpack.path }}/content"
        state: directory
        mode: "0700"

    - name: Unpack the archive
      ansible.builtin.unarchive:
        src: "{{ __vault_server_unpack.path }}/archive"
        dest: "{{ __vault_server_unpack.path }}/content"
        remote_src: true

    - name: Read the checksum of the unpacked program
      ansible.builtin.stat:
        path: "{{ __vault_server_unpack.path }}/content/{{ __vault_server_archive_member }}"
        checksum_algorithm: sha256
      register: __vault_server_unpacked

    - name: Copy the unpacked program
      ansible.builtin.include_tasks: release_copy.yml
      vars:
        __vault_server_source: "{{ __vault_server_unpack.path }}/content/{{ __vault_server_archive_member }}"
        __vault_server_source_on_host: true
        __vault_server_program_sum: "{{ __vault_server_unpacked.stat.checksum }}"

  always:
    - name: Remove the temporary directory of the archive
      ansible.builtin.file:
        path: "{{ __vault_server_unpack.path }}"
        state: absent
      when: __vault_server_unpack.path is defined

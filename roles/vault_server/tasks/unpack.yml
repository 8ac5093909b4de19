---
- name: Unpack the archive and copy the program
  vars:
    __vault_server_has_credentials: "{{ {'url': __vault_server_archive} | custodes.security_dr._call('inputs.secrets.inline_secrets') | length > 0 }}"
    __vault_server_shown_archive: >-
      {{ __vault_server_archive | custodes.security_dr._call('inputs.secrets.hide_secrets', options={'url': __vault_server_archive}) }}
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
        # Ansible may fill this header with credentials from ~/.netrc. Do not send them to the target of a redirect.
        unredirected_headers: [Authorization]
      # The path or the query string of the URL may contain a token.
      no_log: true
      register: __vault_server_download
      failed_when: false
      when: __vault_server_archive is match('https?://') and not __vault_server_has_credentials

    # This task uses the uri module, because get_url always follows redirects. A later task verifies the checksum.
    - name: Download the archive with credentials
      ansible.builtin.uri:
        url: "{{ __vault_server_archive }}"
        dest: "{{ __vault_server_unpack.path }}/archive"
        mode: "0600"
        follow_redirects: none
      no_log: true
      register: __vault_server_private_download
      failed_when: false
      when: __vault_server_archive is match('https?://') and __vault_server_has_credentials

    # no_log hides the errors of the download tasks, so this task reports them.
    - name: Fail if the download failed
      ansible.builtin.fail:
        msg: >-
          Cannot download {{ __vault_server_shown_archive }}:
          {{ (__vault_server_result.msg ~ ' ' ~ __vault_server_result.response | default(''))
          | custodes.security_dr._call('inputs.secrets.hide_secrets', options={'url': __vault_server_archive}) }}
          The archive was not installed.{{ ' Redirects are not followed if the URL contains credentials.' if __vault_server_has_credentials else '' }}
      vars:
        __vault_server_result: "{{ __vault_server_private_download if __vault_server_has_credentials else __vault_server_download }}"
      when:
        - __vault_server_result is not skipped
        # get_url reports the size of the file only if the download and its checksum were correct.
        - __vault_server_result.size is not defined or __vault_server_result.status | default(200) != 200

    - name: Copy the archive
      ansible.builtin.copy:
        src: "{{ __vault_server_archive | custodes.security_dr._call('inputs.paths.operator_path', 'files') }}"
        dest: "{{ __vault_server_unpack.path }}/archive"
        mode: "0600"
      when: __vault_server_archive is not match('https?://')

    - name: Verify the checksum of the archive
      ansible.builtin.stat:
        path: "{{ __vault_server_unpack.path }}/archive"
        checksum_algorithm: sha256
      register: __vault_server_copied
      failed_when: __vault_server_copied.stat.checksum != __vault_server_sum

    # An archive can set the owner and mode of the directory that it is unpacked in. Unpack it in a subdirectory, so that the parent stays private.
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

---
- name: Install the release from the archive
  vars:
    __vault_server_sum: "{{ vault_server_checksum | split(':') | last }}"
  block:
    - name: Check whether the release from the archive is already installed
      ansible.builtin.include_tasks: release_check.yml

    - name: Download and unpack the archive if the release is missing or modified
      ansible.builtin.include_tasks: unpack.yml
      when:
        - not __vault_server_release_intact
        - not ansible_check_mode

    - name: Activate the release from the archive
      ansible.builtin.include_tasks: release_use.yml

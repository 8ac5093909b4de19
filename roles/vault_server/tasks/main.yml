---
- name: Check the options and the existing data
  ansible.builtin.include_tasks: preflight.yml

- name: Find the default directory for releases
  ansible.builtin.import_tasks: earlier_releases.yml
  when: vault_server_install_method != 'package'

- name: Install the KMS plugin
  ansible.builtin.include_tasks: install_plugin.yml
  when: vault_server_kms_plugin | length > 0

- name: Install Vault
  ansible.builtin.include_tasks: "install_{{ vault_server_install_method }}.yml"

- name: Configure Vault, and roll back the release on failure
  block:
    - name: Configure Vault
      ansible.builtin.include_tasks: configure.yml

  rescue:
    # The previous configuration is still in place. Roll back the release too, because after a reboot the new release might reject that configuration.
    - name: Link the program to the previous release
      ansible.builtin.file:
        path: "{{ __vault_server_program }}"
        src: "{{ __vault_server_previous_link.stat.lnk_target }}"
        state: link
        force: true
      when: __vault_server_previous_link.stat.islnk | default(false)

    - name: Fail because the configuration was not written
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.msg | default('Another node has failed.') }}"

- name: Start Vault, or restart it node by node
  ansible.builtin.include_tasks: service.yml

- name: Check the state of every node
  ansible.builtin.include_tasks: verify.yml
  when: not ansible_check_mode

---
- name: Check the options and the existing data
  ansible.builtin.include_tasks: preflight.yml

# Otherwise a package could start it. On a bare host, the task writes its drop-in and then fails to disable the missing unit.
# join_site.yml repeats this step, and reports a failure.
- name: Prevent every start of a server that must stay stopped
  custodes.security_dr._call:
    on_host: vault.node.site_tasks.manage_site
    actions: [stop]
    service: "{{ vault_server_service }}"
  failed_when: false
  when: __vault_server_stays_stopped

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

- name: Set up the rotation of the audit log
  ansible.builtin.include_tasks: rotate_audit.yml
  when: vault_server_audit_file is match('/(?!dev/)')

- name: Prepare the host for a failover
  ansible.builtin.include_tasks: join_site.yml
  when: __vault_server_site | length > 0

- name: Start Vault, or restart it node by node
  ansible.builtin.include_tasks: service.yml
  when: not __vault_server_stays_stopped

- name: Check that the standby site follows
  ansible.builtin.include_tasks: follow.yml
  when: __vault_server_is_follower and not __vault_server_stays_stopped and not ansible_check_mode

- name: Check the state of every node
  ansible.builtin.include_tasks: verify.yml
  when: not __vault_server_stays_stopped and not ansible_check_mode

- name: Fail if a part of the deployment is not done
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role

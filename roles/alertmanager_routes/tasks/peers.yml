---
# The package has a file for Alertmanager's command-line arguments, but the operator manages that file. The role therefore sets the peers
# in a systemd drop-in.
- name: Check whether the drop-in exists
  ansible.builtin.stat:
    path: "{{ __alertmanager_routes_drop_in }}"
  register: __alertmanager_routes_drop_in_existing

- name: Save the existing drop-in for a possible rollback
  ansible.builtin.slurp:
    src: "{{ __alertmanager_routes_drop_in }}"
  when: __alertmanager_routes_drop_in_existing.stat.exists
  no_log: true
  register: __alertmanager_routes_drop_in_before

# An interrupted run may have left a drop-in that the running Alertmanager does not use.
- name: Read the state of the Alertmanager service
  ansible.builtin.command:
    argv: [systemctl, show, --property=NeedDaemonReload, --property=MainPID, "{{ alertmanager_routes_service }}"]
  changed_when: false
  check_mode: false
  register: __alertmanager_routes_unit

- name: Read the arguments of the running Alertmanager
  ansible.builtin.slurp:
    src: "/proc/{{ __alertmanager_routes_pid }}/cmdline"
  when: __alertmanager_routes_pid != '0'
  # The process may have ended in the meantime.
  failed_when: false
  register: __alertmanager_routes_cmdline

- name: Set the peers and restart Alertmanager, with a rollback on failure
  block:
    - name: Create the drop-in directory
      ansible.builtin.file:
        path: "{{ __alertmanager_routes_drop_in | dirname }}"
        state: directory
        mode: "0755"
      when: __alertmanager_routes_has_peers

    - name: Write the peers drop-in
      custodes.security_dr._call:
        on_host: services.safe_files.ensure_file
        content: "{{ lookup('ansible.builtin.template', 'peers.conf.j2') | b64encode }}"
        path: "{{ __alertmanager_routes_drop_in }}"
        mode: "0644"
      when: __alertmanager_routes_has_peers
      # An operator may have added a secret to the previous drop-in.
      diff: false
      register: __alertmanager_routes_drop_in_written

    - name: Remove the peers drop-in
      custodes.security_dr._call:
        on_host: services.safe_files.ensure_file
        path: "{{ __alertmanager_routes_drop_in }}"
        state: absent
      when: not __alertmanager_routes_has_peers
      register: __alertmanager_routes_drop_in_removed

    - name: Restart Alertmanager with the new peers
      ansible.builtin.systemd_service:
        name: "{{ alertmanager_routes_service }}"
        state: restarted
        daemon_reload: true
      # In check mode, the package may not be installed yet.
      when: (__alertmanager_routes_peers_changed and not ansible_check_mode) or __alertmanager_routes_peers_stale # noqa: no-handler
      register: __alertmanager_routes_restarted

    # systemd reports a successful start even if the process exits a moment later, so the role checks Alertmanager itself.
    - name: Wait until Alertmanager responds
      custodes.security_dr._call:
        on_host: services.requests.send
        # Remove any credentials from the URL, because -vvv shows the URL. This check works without them.
        url: >-
          {{ alertmanager_routes_url | regex_replace('://.*@', '://')
          | custodes.security_dr._call('inputs.texts.server_address', 'alertmanager') }}/-/ready
        ca_cert: "{{ alertmanager_routes_ca_cert | default(omit, true) }}"
        use_proxy: false
        # A 401 response also shows that Alertmanager is running.
        status_codes: [200, 401]
        timeout: 30
      retries: 30
      delay: 1
      register: __alertmanager_routes_readiness
      until: __alertmanager_routes_readiness is success
      when: __alertmanager_routes_restarted is changed and alertmanager_routes_reload | bool and not ansible_check_mode # noqa: no-handler
  rescue:
    - name: Restore the previous drop-in
      ansible.builtin.copy:
        content: "{{ __alertmanager_routes_drop_in_before.content | b64decode }}"
        dest: "{{ __alertmanager_routes_drop_in }}"
        mode: "0644"
      when: __alertmanager_routes_drop_in_existing.stat.exists

    - name: Remove the new drop-in
      custodes.security_dr._call:
        on_host: services.safe_files.ensure_file
        path: "{{ __alertmanager_routes_drop_in }}"
        state: absent
      when: not __alertmanager_routes_drop_in_existing.stat.exists

    - name: Restart Alertmanager with the previous peers
      ansible.builtin.systemd_service:
        name: "{{ alertmanager_routes_service }}"
        state: restarted
        daemon_reload: true
      when: not ansible_check_mode
      failed_when: false
      register: __alertmanager_routes_restored

    - name: Fail with the original error
      ansible.builtin.fail:
        msg: >-
          {{ alertmanager_routes_service }} does not start with alertmanager_routes_peers
          {{ alertmanager_routes_peers | join(', ') | default('[]', true) }}: {{ ansible_failed_result.msg | default('unknown reason') }}
          See its log: journalctl -u {{ alertmanager_routes_service }}. The previous state of
          {{ __alertmanager_routes_drop_in }} was restored, and
          {{ 'the service was restarted with the previous peers.' if __alertmanager_routes_restored.msg | default('') | length == 0
          else 'the service does not start with the previous peers either: ' ~ __alertmanager_routes_restored.msg }}

---
# The units vault-snapshot.* use the same configuration, credentials, state and metrics file as their successors.
- name: Check whether vault-snapshot.service runs this agent with this configuration
  ansible.builtin.command:
    argv:
      - grep
      - -qsxF
      - ExecStart={{ __vault_snapshot_agent }} snapshot --once --config {{ __vault_snapshot_config_file }}
      - /etc/systemd/system/vault-snapshot.service
  register: __vault_snapshot_earlier
  changed_when: false
  failed_when: false
  check_mode: false

# A snapshot that is in progress continues.
- name: Replace vault-snapshot.timer and its service
  when: __vault_snapshot_earlier.rc == 0
  block:
    - name: Look for the earlier timer and for overrides
      ansible.builtin.find:
        paths: /etc/systemd/system
        patterns: [vault-snapshot.timer, vault-snapshot.timer.d, vault-snapshot.service.d]
        file_type: any
      register: __vault_snapshot_earlier_files

    - name: Stop and disable the earlier timer
      ansible.builtin.systemd_service:
        name: vault-snapshot.timer
        state: stopped
        enabled: false
      when: __vault_snapshot_earlier_files.files | rejectattr('isdir') | list | length > 0

    - name: Remove the time stamp of the earlier timer  # noqa: command-instead-of-module
      ansible.builtin.command: systemctl clean --what=state vault-snapshot.timer
      changed_when: false
      # A timer that is masked or already removed has no time stamp.
      failed_when: false

    - name: Copy the overrides to the new units
      ansible.builtin.copy:
        src: /etc/systemd/system/{{ item }}/
        dest: /etc/systemd/system/{{ item | replace('vault-', 'custodes-') }}/
        remote_src: true
        mode: preserve
      loop: "{{ __vault_snapshot_earlier_files.files | selectattr('isdir') | map(attribute='path') | map('basename') }}"
      diff: false

    # The service comes last, because an interrupted run recognizes the units by it.
    - name: Remove the earlier units
      ansible.builtin.file:
        path: /etc/systemd/system/vault-snapshot.{{ item }}
        state: absent
      loop: [timer.d, service.d, timer, service]

    - name: Reload systemd without the earlier units
      ansible.builtin.systemd_service:
        daemon_reload: true

    - name: Clear a failure of the earlier service  # noqa: command-instead-of-module
      ansible.builtin.command: systemctl reset-failed vault-snapshot.service
      changed_when: false
      # systemd has already forgotten a service that did not fail.
      failed_when: false

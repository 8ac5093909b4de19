---
# Runs last, because it needs a host without host detection.
- name: Upgrade a host from the release fec4a4d
  hosts: app-2
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    repository: "{{ playbook_dir }}/../../.."
    collections_path: "{{ lab_directory }}/fec4a4d"
    release: "{{ collections_path }}/ansible_collections/custodes/security_dr"
    on_controller: &on_controller
      ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tasks:
    - name: Look for the commit  # noqa: command-instead-of-module
      ansible.builtin.command: git -C {{ repository | quote }} cat-file -e fec4a4d^{commit}
      register: commit
      changed_when: false
      failed_when: false
      delegate_to: localhost
      become: false
      vars: *on_controller

    - name: Report that the step is skipped
      ansible.builtin.debug:
        msg: "Skipping scenario step released.yml: this checkout does not have the commit fec4a4d. Run git fetch --unshallow."
      when: commit.rc != 0

    - name: Skip the step
      ansible.builtin.meta: end_host
      when: commit.rc != 0

    - name: Stop the log store, and let every webhook fail
      lab_control:
        switch/loki: {state: down}
        first: {status: 500}
        second: {status: 500}
        third: {status: 500}

    - name: Deploy the roles of that release, and forget the events that were checked on this host
      ansible.builtin.shell:
        executable: /bin/bash
        cmd: |
          set -eo pipefail
          rm -f {{ lab_directory | quote }}/checked-app-2.json
          mkdir -p {{ release | quote }}
          git -C {{ repository | quote }} archive fec4a4d galaxy.yml meta plugins roles/{host_detection,vault_snapshot} |
            tar -x -C {{ release | quote }}
          ansible-playbook --inventory {{ ansible_inventory_sources | map('quote') | join(' --inventory ') }} \
            {{ playbook_dir | quote }}/../deploy_released.yml </dev/null 2>&1 | cat
      environment:
        ANSIBLE_COLLECTIONS_PATH: "{{ collections_path }}"
      changed_when: true
      delegate_to: localhost
      become: false
      vars: *on_controller

    - name: Let the earlier agent find one cron job, and then add another
      ansible.builtin.raw: |
        set -e
        systemctl is-active degraded-detection.timer
        echo '0 5 * * * root /bin/true' > /etc/cron.d/waiting
        systemctl start degraded-detection.service
        grep -q /etc/cron.d/waiting /var/log/security/alerts.log
        echo '0 5 * * * root /bin/true' > /etc/cron.d/planted
      changed_when: true

    - name: Remove the units of that release
      ansible.builtin.raw: systemctl disable --now degraded-detection.timer && rm /etc/systemd/system/degraded-detection.*
      changed_when: true

    - name: Make every webhook accept requests again
      lab_control:
        first: {status: 200}
        second: {status: 200}
        third: {status: 200}

    - name: Upgrade host detection
      ansible.builtin.import_role:
        name: custodes.security_dr.host_detection
      vars:
        # The other webhooks are still paused after their failures.
        host_detection_delivery:
          when: degraded
          to: first
          destinations: "{{ lab_destinations + lab_more_destinations }}"

    - name: Verify that the waiting alert and the cron job from before the upgrade are logged and sent once
      lab_check_events:
        expected:
          - {rule: schedule.cron, technique: T1053.003, mentions: /etc/cron.d/waiting}
          - {rule: schedule.cron, technique: T1053.003, mentions: /etc/cron.d/planted}
        # The units have changed, and the earlier baseline has no entry for the SSH server.
        allowed_rules: [baseline.*, infrastructure.*, delivery.*, listener.unexpected, persistence.unit, schedule.timer]

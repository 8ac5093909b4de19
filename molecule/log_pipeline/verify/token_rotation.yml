---
- name: Rotate both tokens while a program logs
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Start logging before the rotation
      ansible.builtin.include_tasks: ../tasks/start_writer.yml
      vars:
        log_run_name: token

    # The primary tests a planned rotation. The secondary tests a rotation after a token leak.
    - name: Make the primary accept both tokens, and the secondary only the new one
      ansible.builtin.copy:
        content: "{{ ([lab_read_token, lab_tokens.second] + item.old) | join('\n') }}\n"
        dest: /etc/gate/tokens
        mode: "0600"
      delegate_to: "{{ item.host }}"
      loop:
        - {host: opensearch, old: ["{{ lab_tokens.first }}"]}
        - {host: loki, old: []}
      run_once: true
      no_log: true

    - name: Wait until requests in progress are complete
      ansible.builtin.pause:
        seconds: 2

    - name: Count the lines in each log store
      ansible.builtin.command: python3 /etc/gate/complete.py {{ item }} token {{ inventory_hostname }}
      delegate_to: "{{ item }}"
      loop: "{{ groups['log_stores'] }}"
      changed_when: false
      register: __early

    - name: Continue for 5 seconds with the revoked token
      ansible.builtin.pause:
        seconds: 5

    - name: Count the lines in each log store again
      ansible.builtin.command: python3 /etc/gate/complete.py {{ item }} token {{ inventory_hostname }}
      delegate_to: "{{ item }}"
      loop: "{{ groups['log_stores'] }}"
      changed_when: false
      register: __later

    - name: Check that only the primary gets lines
      ansible.builtin.assert:
        that:
          - (later[0] | int) > (early[0] | int) + 100
          - later[1] == early[1]
        fail_msg: "primary: {{ early[0] }} lines, then {{ later[0] }}; secondary: {{ early[1] }}, then {{ later[1] }}"
        quiet: true
      vars:
        early: "{{ __early.results | map(attribute='stdout') }}"
        later: "{{ __later.results | map(attribute='stdout') }}"

    - name: Deploy the new token
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_secrets:
          PRIMARY_TOKEN: "{{ lab_tokens.second }}"
          SECONDARY_TOKEN: "{{ lab_tokens.second }}"

    - name: Make the primary accept only the new token
      ansible.builtin.copy:
        content: "{{ lab_read_token }}\n{{ lab_tokens.second }}\n"
        dest: /etc/gate/tokens
        mode: "0600"
      delegate_to: opensearch
      run_once: true
      no_log: true

    - name: Continue to log for 3 seconds with the new token
      ansible.builtin.pause:
        seconds: 3

    - name: Verify that both log stores have every line
      ansible.builtin.include_tasks: ../tasks/verify_delivery.yml
      vars:
        log_run_name: token

    - name: Search for the token in files, logs and command lines
      ansible.builtin.shell:
        cmd: >-
          set -o pipefail; token=$(cat);
          grep --recursive --files-with-matches --fixed-strings --file=- /etc /var/lib /var/log <<< "$token";
          cat <(journalctl --quiet --no-pager) <(systemctl show fluent-bit) /proc/[0-9]*/cmdline 2>/dev/null
          | grep --text --count --fixed-strings --file=<(cat <<< "$token")
        stdin: "{{ lab_tokens.second }}"
        executable: /bin/bash
      # Without no_log, this task would log the token itself.
      no_log: true
      changed_when: false
      failed_when: __found.stdout_lines != ['/etc/fluent-bit/custodes.env', '0']
      register: __found

    - name: Check that only root can read the token
      ansible.builtin.stat:
        path: /etc/fluent-bit/custodes.env
      register: __file
      failed_when: __file.stat.mode != '0600' or __file.stat.pw_name != 'root'

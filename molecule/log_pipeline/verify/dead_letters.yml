---
- name: Replay the lines that the secondary rejected
  hosts: apps
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Make the secondary reject every line
      ansible.builtin.copy:
        content: ""
        dest: /etc/gate/reject
        mode: "0644"
      delegate_to: loki
      run_once: true

    - name: Log a line
      custodes.security_dr._call:
        on_host: logs.tasks.write_marker
      register: __marker

    - name: Wait until the line is a dead letter
      ansible.builtin.command: grep -rq {{ __marker.marker }} /var/lib/fluent-bit/storage/.rejected
      changed_when: false
      register: __dead_letter
      until: __dead_letter.rc == 0
      retries: 30
      delay: 1

    - name: Run the service that the timer starts
      ansible.builtin.systemd_service:
        name: custodes-dead-letters.service
        state: started

    - name: Check that the metrics report the dead letter
      ansible.builtin.command: grep '^log_dead_letters_bytes{name="secondary"} [1-9]' /var/lib/prometheus/node-exporter/log_dead_letters.prom
      changed_when: false

    - name: Make the secondary accept lines again
      ansible.builtin.file:
        path: /etc/gate/reject
        state: absent
      delegate_to: loki
      run_once: true

    - name: Replay the dead letters
      ansible.builtin.command: custodes dead-letters --replay secondary
      changed_when: true

    - name: Search for the line in the secondary
      custodes.security_dr._call:
        on_host: logs.tasks.find_marker
        marker: "{{ __marker.marker }}"
        since: "{{ __marker.time }}"
        backends: "{{ lab_backends[1:] }}"
        wait: 30
      delegate_to: localhost
      become: false

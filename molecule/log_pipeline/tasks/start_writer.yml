---
# log_run_name: the name of the test run, which is in each line.
- name: Start the log writer
  ansible.builtin.command: systemd-run --unit=writer-{{ log_run_name }} /usr/bin/python3 /root/writer.py {{ log_run_name }}
  changed_when: true

- name: Wait for the first lines
  ansible.builtin.pause:
    seconds: 3

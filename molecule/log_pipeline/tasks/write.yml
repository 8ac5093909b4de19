---
# write_story: the name of the test run, which is in each line.
- name: Start the log writer
  ansible.builtin.command: systemd-run --unit=writer-{{ write_story }} /usr/bin/python3 /root/writer.py {{ write_story }}
  changed_when: true

- name: Wait for the first lines
  ansible.builtin.pause:
    seconds: 3

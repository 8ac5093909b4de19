---
- name: Check whether the timer of the dead-letter queue is installed
  ansible.builtin.stat:
    path: /etc/custodes/dead-letters.json
    get_checksum: false
  register: __fluent_bit_timer

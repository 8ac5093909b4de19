---
# log_run_name: the name of the test run that wrote the lines. Runs on the application hosts.
- name: Stop the log writer
  ansible.builtin.systemd_service:
    name: writer-{{ log_run_name }}
    state: stopped

- name: Read the number of written lines
  ansible.builtin.slurp:
    path: /run/writer-{{ log_run_name }}
  register: __count

- name: Verify that each log store has every line
  ansible.builtin.command: python3 /etc/gate/complete.py {{ item }} {{ log_run_name }} {{ inventory_hostname }} {{ __count.content | b64decode }} 300
  delegate_to: "{{ item }}"
  loop: "{{ groups['log_stores'] }}"
  changed_when: false
  register: __complete

- name: Show how long the delivery took
  ansible.builtin.debug:
    msg: "{{ __complete.results | map(attribute='stdout') | list }}"

---
# Runs `command` with `answers`. `reports_change` is what its recap must say.
- name: Read the state before the command
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, list]
  changed_when: false
  register: before

- name: Run the command
  lab_type:
    command: "{{ command }}"
    chdir: "{{ lab_home }}"
    env: "{{ lab_estate.environment }}"
    answers: "{{ answers }}"
  register: run

- name: Read the state after the command
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, list]
  changed_when: false
  register: after

- name: Compare the states
  ansible.builtin.assert:
    that:
      - differences == []
      - (run is changed) == reports_change
    fail_msg: "Differences: {{ differences }}"
  vars:
    differences: "{{ after.stdout_lines | symmetric_difference(before.stdout_lines) }}"

---
# Sets state: the process ID of Fluent Bit, and the hashes of its files.
- name: Read the process ID of Fluent Bit
  ansible.builtin.systemd_service:
    name: fluent-bit
    enabled: true
  register: __unit

- name: Calculate the hashes of the files
  ansible.builtin.shell:
    cmd: sha256sum /etc/fluent-bit/* /etc/systemd/system/fluent-bit.service
  changed_when: false
  register: __files

- name: Set the state
  ansible.builtin.set_fact:
    state: {process: "{{ __unit.status.MainPID }}", files: "{{ __files.stdout_lines }}"}

---
- name: Accept the changes of this play in host detection
  custodes.security_dr._call:
    on_controller: detection.changes.end
    declaration: "{{ __host_detection_open[0] }}"
  become: true
  when: __host_detection_open[0] | default('') | length > 0

- name: Forget the ended declaration
  ansible.builtin.set_fact:
    __host_detection_open: "{{ (__host_detection_open | default([]))[1:] }}"

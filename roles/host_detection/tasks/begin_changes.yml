---
- name: Declare the changes of this play to host detection
  custodes.security_dr._call:
    on_controller: detection.changes.begin
    seconds: "{{ host_detection_changes_timeout }}"
  become: true
  register: __host_detection_declaration

# A skipped task also replaces its registered result, and a role inside the play can have its own declaration.
- name: Remember the open declarations
  ansible.builtin.set_fact:
    __host_detection_open: "{{ [__host_detection_declaration.declaration] + __host_detection_open | default([]) }}"

---
- name: Declare the changes of this play to host detection
  custodes.security_dr._call:
    on_controller: detection.changes.begin
    seconds: "{{ host_detection_changes_timeout }}"
  become: true
  register: __host_detection_declaration

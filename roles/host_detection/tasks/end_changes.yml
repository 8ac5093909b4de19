---
- name: Accept the changes of this play in host detection
  custodes.security_dr._call:
    on_controller: detection.changes.end
    declaration: "{{ __host_detection_declaration.declaration }}"
  become: true
  when: __host_detection_declaration.declaration | default('') | length > 0

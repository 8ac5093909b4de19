---
- name: Accept the changes of this play in host detection
  custodes.security_dr._call:
    on_controller: detection.changes.end
    declaration: "{{ __custodes_declaration.declaration }}"
  when: __custodes_declaration.declaration | default('') | length > 0
  tags: always

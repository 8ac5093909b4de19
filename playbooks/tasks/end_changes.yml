---
- name: Accept the changes of this play in host detection
  custodes.security_dr._call:
    on_host: detection.fleet.finding_tasks.end_changes
    declaration: "{{ __custodes_declaration.declaration }}"
  when: __custodes_declaration.declaration | default('') | length > 0
  tags: always

---
- name: Accept the changes of this play in host detection
  custodes.security_dr._call:
    on_host: detection.fleet.finding_tasks.end_changes
    declaration: "{{ __host_detection_declaration.declaration }}"
  become: true
  when: __host_detection_declaration.declaration | default('') | length > 0

---
# Like the tasks of the role host_detection, but with their own variable, because a site.yml may have an open declaration.
- name: Declare the changes of this play to host detection
  custodes.security_dr._call:
    on_controller: detection.changes.begin
    seconds: "{{ host_detection_changes_timeout | default('15min') }}"
  register: __custodes_declaration
  tags: always

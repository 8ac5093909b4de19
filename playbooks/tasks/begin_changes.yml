---
# Like the tasks of the role host_detection, but with their own variable, because a site.yml may have an open declaration.
# The play's own tasks explain a host that cannot run a module.
- name: Declare the changes of this play to host detection
  custodes.security_dr._call:
    on_host: detection.fleet.finding_tasks.begin_changes
    operator: "{{ lookup('custodes.security_dr._call', 'detection.fleet.name_operator') }}, {{ ansible_play_name }}"
    seconds: "{{ host_detection_changes_timeout | default('15min') }}"
  register: __custodes_declaration
  failed_when: false
  tags: always

---
- name: Declare the changes of this play to host detection
  custodes.security_dr._call:
    on_host: detection.fleet.finding_tasks.begin_changes
    operator: "{{ lookup('custodes.security_dr._call', 'detection.fleet.name_operator') }}, {{ ansible_play_name }}"
    seconds: "{{ host_detection_changes_timeout }}"
  become: true
  register: __host_detection_declaration

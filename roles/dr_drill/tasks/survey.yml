---
- name: Search the host for the parts of the drill
  custodes.security_dr._call:
    on_controller: drill.survey.search_host
  register: __dr_drill_host

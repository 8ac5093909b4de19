---
- name: Search the host for the parts of the drill
  custodes.security_dr._drill_survey:
    step: host
  register: __dr_drill_host

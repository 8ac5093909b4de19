---
- name: Search the files and the listeners again
  custodes.security_dr._ca_rotation:
    step: search
  register: __ca_rotation_last_search

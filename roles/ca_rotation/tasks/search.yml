---
- name: Search the files and the listeners
  custodes.security_dr._ca_rotation:
    step: search
  register: __ca_rotation_search

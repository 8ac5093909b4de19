---
- name: Search the files and the listeners again
  custodes.security_dr._call:
    on_controller: pki.rotation.search
  register: __ca_rotation_last_search

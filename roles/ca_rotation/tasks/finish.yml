---
- name: Check every server again
  custodes.security_dr._call:
    on_controller: pki.rotation.finish

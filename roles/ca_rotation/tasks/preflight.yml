---
- name: Check the settings, and read the roots
  custodes.security_dr._call:
    on_controller: pki.rotation.begin
  register: __ca_rotation

---
- name: Check the settings, and read the roots
  custodes.security_dr._ca_rotation:
    step: begin
  register: __ca_rotation

---
- name: Check every server again
  custodes.security_dr._ca_rotation:
    step: finish

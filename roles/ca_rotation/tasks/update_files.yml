---
- name: Add the new intermediates and their CRLs to the CA files
  custodes.security_dr._call:
    on_controller: pki.rotation.trust

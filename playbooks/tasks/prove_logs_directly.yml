---
- name: Log a marker line, search for it in every backend, and account for the period
  custodes.security_dr._call:
    on_controller: logs.proof.prove
  register: __log_proof

---
- name: Log a marker line, search for it in every backend, and account for the period
  custodes.security_dr._log_proof:
    step: all
  register: __log_proof

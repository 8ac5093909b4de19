---
- name: Fetch the lines of the period from the local copy
  custodes.security_dr._call:
    on_controller: logs.proof.export
  register: __log_export

- name: Sort the lines of all hosts into one file
  custodes.security_dr._call:
    on_controller: logs.proof.merge
  run_once: true # noqa: run-once[task]

---
- name: Delete the notes of the account
  custodes.security_dr._call:
    on_controller: logs.proof.discard

- name: Show the result without a refill
  custodes.security_dr._call:
    on_controller: logs.proof.show_result_without_refill
  run_once: true # noqa: run-once[task]

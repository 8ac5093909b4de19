---
- name: Send the lines that are still missing
  ansible.builtin.include_tasks: "{{ __log_pipeline_tasks }}.yml"
  vars: {__log_proof_stage: refill}
  when: inventory_hostname in __log_proof_decision.ends

- name: Show how many lines each backend has accepted
  custodes.security_dr._call:
    on_controller: logs.proof.show_refills
  run_once: true # noqa: run-once[task]

- name: Account for the period again
  ansible.builtin.include_tasks: "{{ __log_pipeline_tasks }}.yml"
  vars: {__log_proof_stage: check}
  when: inventory_hostname in __log_proof_decision.ends

- name: Show the result after the refill
  custodes.security_dr._call:
    on_controller: logs.proof.show_result_after_refill
  run_once: true # noqa: run-once[task]

---
- name: Take over the backups, and update the kit
  ansible.builtin.import_tasks: ../../../playbooks/tasks/take_over.yml
  vars:
    __vault_takeover: "{{ vault_recovery_result.request.operations[0].options }}"

- name: Continue with the result of the takeover
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ [dict(__vault_takeover_result, item=vault_recovery_result.request.operations[0])] }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Finish the step
  ansible.builtin.import_tasks: again.yml

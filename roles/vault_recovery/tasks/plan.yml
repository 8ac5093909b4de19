---
- name: Lock and inspect the nodes
  ansible.builtin.import_tasks: on_hosts.yml

- name: Step 2 - Check the cluster and plan the recovery
  custodes.security_dr.vault_recovery_step:
    through: 2
    options: "{{ __vault_recovery_options }}"
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Continue step 2 if it needs the operator or the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_recovery_result.again

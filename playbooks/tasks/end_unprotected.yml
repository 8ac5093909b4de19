---
# The part of protect_vault for a run that installs nothing. A failure here skips the later plays.
# The task that has found the problem uses no_log, which would also hide its error message.
- name: Fail if the cluster cannot be protected
  ansible.builtin.fail:
    msg: "Cannot protect the cluster. {{ __vault_protect_prepared.problem }}"
  run_once: true # noqa: run-once[task]
  when: __vault_protect_wanted == 'present'

- name: Remove the protection
  ansible.builtin.import_tasks: remove_protection.yml
  when: __vault_protect_wanted != 'present'

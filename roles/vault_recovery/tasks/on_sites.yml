---
- name: "On the sites: {{ vault_recovery_result.request.title }}"
  custodes.security_dr._call:
    on_controller: recovery.site_requests.perform
    operations: "{{ vault_recovery_result.request.operations }}"
    host:
      service: "{{ vault_recovery_service }}"
      data_path: "{{ vault_recovery_data_path }}"
      lock_path: "{{ vault_recovery_lock_path }}"
  become: true
  register: __vault_recovery_site_answer
  when: inventory_hostname in vault_recovery_result.request.operations | selectattr('name', 'eq', 'site') | map(attribute='host')

- name: Continue with the results of the sites
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_site_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Finish the step
  ansible.builtin.import_tasks: again.yml

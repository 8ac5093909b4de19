---
- name: "On the sites: {{ vault_recovery_result.request.title }}"
  custodes.security_dr.vault_site_request:
    operations: "{{ vault_recovery_result.request.operations }}"
    host:
      service: "{{ vault_recovery_service }}"
      data_path: "{{ vault_recovery_data_path }}"
      lock_path: "{{ vault_recovery_lock_path }}"
    options: "{{ __vault_recovery_options }}"
  become: true
  register: __vault_recovery_site_answer
  when: inventory_hostname in vault_recovery_result.request.operations | selectattr('name', 'eq', 'site') | map(attribute='host')

- name: Continue with the answers of the sites
  ansible.builtin.import_tasks: continue_failover.yml

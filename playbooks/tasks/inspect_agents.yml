---
- name: Read the installed agent, let it test its login and its stores, and check the server's next start
  custodes.security_dr._call:
    on_host: vault.protection.tasks.inspect_host
    name: "{{ vault_snapshot_name | default(vault_protect_agent.variables.vault_snapshot_name) | default('') }}"
    service: "{{ vault_recovery_service | default(omit, true) }}"
    port: "{{ vault_api_addr | default('') | custodes.security_dr._call('inputs.texts.server_address') | urlsplit('port') | default(omit, true) }}"
    tests_access: true
    tests_start: "{{ group_names | intersect(['vault', 'vault_site_b']) | length > 0 }}"
  become: true
  register: __assess_agent
  # The result has secrets. Without it, the assessment reports that no store is known.
  no_log: true
  ignore_errors: true
  ignore_unreachable: true
  vars:
    __assess_backup_hosts: >-
      {{ q('ansible.builtin.inventory_hostnames', vault_snapshot_hosts | default([])
      | custodes.security_dr._call('inputs.hosts.patterns') | join(',') or '!all') }}
  when: group_names | intersect(['vault', 'vault_site_b']) | length > 0 or inventory_hostname in __assess_backup_hosts

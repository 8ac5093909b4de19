---
# With a second site, sets hostvars['localhost'].__vault_sites to the result of protection.active_site.find.
# Import this file in a play on all:localhost, so that the hosts answer in parallel. __active_site_strict and __active_site_alone
# set its arguments.
- name: Find the active site if there are two sites
  ansible.builtin.include_tasks: read_sites.yml
  when: groups['vault_site_b'] | default([]) | length > 0
  # If no host needs the file, Ansible prints one skipped line, not one for each host.
  run_once: "{{ groups['vault_site_b'] | default([]) | length == 0 }}" # noqa: run-once[task]
  tags: always

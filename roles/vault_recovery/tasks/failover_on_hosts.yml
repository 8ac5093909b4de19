---
- name: Perform a request of the recovery on the hosts
  ansible.builtin.import_tasks: on_hosts.yml

- name: Continue with the answers of the hosts
  ansible.builtin.import_tasks: continue_failover.yml

---
# Used by every scenario.
- name: Create the hosts
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Start the hosts with systemd, and the servers that they use
      lab_scenario:
        state: up

---
# Used by every scenario.
- name: Remove the hosts
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Stop the hosts and servers of the scenario
      lab_scenario:
        state: down

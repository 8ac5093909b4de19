---
# verify/released.yml runs this playbook with the collection of an earlier release.
- name: Deploy an earlier release
  hosts: app-2
  gather_facts: false
  become: true
  vars:
    # The timer is active, but only the scenario starts scans.
    host_detection_randomized_delay: 1y
  tasks:
    - name: Deploy host detection
      ansible.builtin.import_role:
        name: custodes.security_dr.host_detection

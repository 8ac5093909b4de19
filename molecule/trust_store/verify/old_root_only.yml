---
- name: Test client connections
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Check that clients accept only the certificate of the old root
      ansible.builtin.include_tasks: ../tasks/check_clients.yml
      vars:
        trusted_by_port: {8443: true, 8444: false}

    - name: Check the owner and mode of the application's file
      ansible.builtin.raw: stat --format='%a %G' /etc/app/ca.pem
      register: __file
      changed_when: false
      failed_when: __file.stdout_lines != ['640 adm']

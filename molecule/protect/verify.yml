---
- name: Verify the protection, and recover from the kit
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Verify that every node has an active timer
      ansible.builtin.raw: systemctl is-enabled custodes-snapshot.timer && systemctl is-active custodes-snapshot.timer
      delegate_to: "{{ item }}"
      loop: "{{ groups['vault'] }}"
      changed_when: false

    - name: Verify the verdicts, and cause the disaster
      ansible.builtin.import_tasks: tasks/lose_and_recover.yml
      vars:
        kit: vault-kit
        answers:
          key shares: "{{ lab_estate.shares | join(' ') }}"

    - name: Repeat the path with auto-unseal and a host for the restore test
      ansible.builtin.include_tasks: tasks/auto_unseal.yml
      when: lab_extra

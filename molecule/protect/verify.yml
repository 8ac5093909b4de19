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

    - name: Lock the bucket, fail to change the store, and let a thief in
      ansible.builtin.include_tasks: tasks/change_store.yml
      when: lab_extra

    - name: Verify the verdicts, and cause the disaster
      ansible.builtin.import_tasks: tasks/lose_and_recover.yml
      vars:
        kit: vault-kit
        stolen: "{{ 'survives' if lab_extra else 'fails' }}"
        answers:
          key shares: "{{ lab_estate.shares | join(' ') }}"

    - name: Verify that the recovery has reported the theft
      ansible.builtin.assert:
        that: ('tampered with' in recovered.output) == lab_extra

    - name: Repeat the path with auto-unseal and a host for the restore test
      ansible.builtin.include_tasks: tasks/auto_unseal.yml
      when: lab_extra

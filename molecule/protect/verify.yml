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

    - name: Verify the verdicts, and move the kit to another machine
      ansible.builtin.import_tasks: tasks/move_kit.yml
      vars:
        kit: vault-kit
        stolen: survives

    - name: Lose the cluster, and recover it
      ansible.builtin.import_tasks: tasks/lose_and_recover.yml
      vars:
        kit: vault-kit
        disaster: wipe
        answers:
          key shares: "{{ lab_estate.shares | join(' ') }}"

    # Before the first step, there is the password, and a line for each task that a busy machine has delayed.
    - name: Verify that the recovery fits in 39 lines
      ansible.builtin.assert:
        that: recovered.output.split('[1/7]', 1)[1].splitlines() | length <= 38
        fail_msg: "{{ recovered.output }}"

    - name: Verify that the recovery has reported the theft
      ansible.builtin.assert:
        that: ('tampered with' in recovered.output) == lab_extra

    - name: Lose the cluster, and recover it with only the inventory and the store
      ansible.builtin.include_tasks: tasks/lose_and_recover.yml
      vars:
        kit: vault-kit
        without_kit:
          command: ansible-playbook -i inventory custodes.security_dr.recover_vault -e vault_store={{ lab_estate.store | quote }}
          env: "{{ lab_estate.environment | combine({'VAULT_TOKEN': ''}) }}"
        disaster: wipe
        answers:
          key shares: "{{ lab_estate.shares | join(' ') }}"
          token: "{{ lab_estate.token }}"

    - name: Verify that the recovery has locked the store, and has controlled the servers through their own unit
      ansible.builtin.assert:
        that:
          - "'lock is incomplete' not in recovered.output"
          - "'(item=start)' in recovered.output"
        fail_msg: "{{ recovered.output }}"

    - name: Repeat the path with auto-unseal
      ansible.builtin.include_tasks: tasks/auto_unseal.yml
      vars:
        kit: auto-kit
        protect: ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_kit_directory=auto-kit
        administrator: "{{ lab_estate.environment | combine({'VAULT_TOKEN': lab_estate.administrator_token}) }}"
      when: lab_extra

    - name: End the backups, and verify that a second run has nothing to remove
      lab_type:
        command: ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_protect_state=absent
        chdir: "{{ lab_home }}"
        env: "{{ lab_estate.environment }}"
        answers: "{{ item }}"
      # The second run fails if it asks.
      loop: [{Type yes to continue: "yes"}, {}]
      when: lab_extra

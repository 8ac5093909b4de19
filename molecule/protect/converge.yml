---
- name: Assess and protect the cluster
  hosts: localhost
  gather_facts: false
  vars:
    protect: ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_store={{ lab_estate.store | quote }}
  tasks:
    # tests/rebuild runs without pipelining.
    - name: Let Ansible poll less often and use pipelining
      ansible.builtin.copy:
        content: "[defaults]\ninternal_poll_interval = 0.01\n[connection]\npipelining = true\n"
        dest: "{{ lab_home }}/.ansible.cfg"
        mode: "0600"

    - name: Assess the unprotected cluster
      lab_type:
        command: ansible-playbook custodes.security_dr.assess_vault -e vault_store={{ lab_estate.store | quote }}
        chdir: "{{ lab_home }}"
        env: "{{ lab_estate.environment }}"

    - name: Verify that the cluster survives only the loss of a node
      ansible.builtin.assert:
        that:
          - lab_verdicts.node_lost == 'survives'
          - lab_verdicts.cluster_lost == 'fails'
          - lab_verdicts.secret_deleted == 'fails'

    - name: Verify that --check changes nothing
      ansible.builtin.include_tasks: tasks/expect_no_change.yml
      vars:
        command: "{{ protect }} --check -e custodes_accept_risks=unlocked_store"
        answers: "{{ lab_answers }}"
        reports_change: true
      when: lab_extra

    - name: Protect the cluster with the command that the assessment has printed
      lab_type:
        command: "{{ lab_fixes.cluster_lost }}"
        chdir: "{{ lab_home }}"
        env: "{{ lab_estate.environment }}"
        answers: "{{ lab_answers }}"
      register: protected

    - name: Show the duration
      ansible.builtin.debug:
        msg: protect_vault took {{ protected.seconds }} s

    - name: Verify the number of Ansible's own lines, without the empty ones
      ansible.builtin.assert:
        that: protected.output.splitlines() | select('match', of_ansible) | list | length <= 68
        fail_msg: "{{ protected.output }}"
      vars:
        of_ansible: 'PLAY |TASK |(ok|changed|skipping|included): |\S+ +: ok='

    - name: Verify that the output has no secret
      ansible.builtin.assert:
        that: secrets | select('in', protected.output) | list | length == 0
      vars:
        secrets: "{{ lab_estate.shares + [lab_estate.token, lab_agent_key.secret_key, lab_kit_key.secret_key, lab_kit_password] }}"

    - name: Verify that a second run changes nothing, and asks for no key
      ansible.builtin.include_tasks: tasks/expect_no_change.yml
      vars:
        command: "{{ protect }}"
        answers:
          Password of the recovery kit: "{{ lab_kit_password }}"
          heartbeat service: ""
        reports_change: false
      when: lab_extra

    - name: Write a playbook that sets a variable of the agent for one node
      ansible.builtin.copy:
        content: !unsafe |
          - import_playbook: custodes.security_dr.protect_vault
            vars:
              vault_snapshot_io_class: "{{ 'best-effort' if inventory_hostname == groups.vault[1] else 'idle' }}"
        dest: "{{ lab_home }}/site.yml"
        mode: "0600"
      when: lab_extra

    - name: Verify that the variables of import_playbook reach that node
      lab_type:
        command: ansible-playbook -i inventory site.yml --check
        chdir: "{{ lab_home }}"
        env: "{{ lab_estate.environment }}"
        answers:
          Password of the recovery kit: "{{ lab_kit_password }}"
          heartbeat service: ""
      register: imported
      failed_when: imported.output | regex_findall('(kv-[abc]) +:.* changed=[1-9]') != [groups.vault[1]]
      when: lab_extra

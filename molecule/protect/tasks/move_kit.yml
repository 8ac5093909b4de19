---
# `stolen` is the verdict for stolen credentials.
- name: Verify the verdicts with which protect_vault has ended, and that a restore has proven the snapshot
  ansible.builtin.assert:
    that:
      - lab_verdicts.node_lost == 'survives'
      - lab_verdicts.cluster_lost == 'survives'
      - lab_verdicts.secret_deleted == 'survives'
      - lab_verdicts.no_login == 'survives'
      - lab_verdicts.credentials_stolen == stolen
      - disasters | selectattr('id', 'eq', 'cluster_lost') | map(attribute='fix') == ['']
    fail_msg: "{{ disasters | to_nice_yaml }}"
  vars:
    disasters: "{{ (lookup('ansible.builtin.file', lab_home ~ '/vault-assessment.json') | from_json).disasters }}"

- name: Move the kit to another machine
  ansible.builtin.command:
    argv: [mv, "{{ lab_home }}/{{ kit }}", "{{ lab_other_machine.HOME }}"]
  changed_when: true

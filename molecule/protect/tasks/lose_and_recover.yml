---
# Recovers from the directory `kit`. The recovery may ask for the kit's password, and for `answers`.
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

- name: Destroy all data, and move the kit to another machine
  ansible.builtin.shell:
    cmd: "{{ ansible_playbook_python | quote }} -m lab.estate wipe && mv {{ (lab_home ~ '/' ~ kit) | quote }} {{ lab_other_machine.HOME | quote }}"
  changed_when: true

- name: Recover the cluster
  lab_type:
    command: ansible-playbook recover-vault.yml
    chdir: "{{ lab_other_machine.HOME }}/{{ kit }}"
    env: "{{ lab_other_machine }}"
    answers: "{{ answers | combine({'Vault password': lab_kit_password}) }}"
  register: recovered

- name: Show the duration of the recovery
  ansible.builtin.debug:
    msg: recover-vault.yml took {{ recovered.seconds }} s

- name: Read the secret with a token from before the loss
  ansible.builtin.uri:
    url: "{{ lab_estate.urls | last }}/v1/apps/data/database"
    ca_path: "{{ lab_estate.environment.VAULT_CACERT }}"
    use_proxy: false
    headers:
      X-Vault-Token: "{{ lab_estate.token }}"
  register: secret
  failed_when: secret.json.data.data.password | default('') != lab_estate.value

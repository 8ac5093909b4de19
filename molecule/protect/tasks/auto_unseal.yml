---
- name: Remove the agent from the nodes
  ansible.builtin.raw: systemctl disable --now custodes-snapshot.timer && rm -r /etc/custodes /var/lib/custodes /etc/systemd/system/custodes-*
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  changed_when: true

- name: Start a new cluster whose seal is a simulated AWS KMS
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, awskms]
  changed_when: true

- name: Protect the cluster without key shares
  lab_type:
    command: >-
      ansible-playbook -i inventory-with-tester custodes.security_dr.protect_vault
      -e vault_store={{ lab_estate.store | replace('/prod', '/auto') | quote }} -e vault_kit_directory=auto-kit
    chdir: "{{ lab_home }}"
    env: "{{ lab_estate.environment }}"
    answers:
      (?i)password: "{{ lab_kit_password }}"
      access_key for s3: "{{ lab_estate.environment.AWS_ACCESS_KEY_ID }}"
      secret_key for s3: "{{ lab_estate.environment.AWS_SECRET_ACCESS_KEY }}"
      access_key of the awskms seal: "{{ lab_kms.access_key }}"
      secret_key of the awskms seal: "{{ lab_kms.secret_key }}"

- name: Verify that the restore test is scheduled
  ansible.builtin.raw: systemctl is-active custodes-restore-test.timer
  delegate_to: "{{ groups['vault_restore_test'] | first }}"
  changed_when: false

- name: Verify that the assessment asks for an escrow snapshot
  ansible.builtin.assert:
    that: lab_verdicts.seal_key_lost == 'fails'

- name: Lose the cluster, and recover it without key shares
  ansible.builtin.import_tasks: lose_and_recover.yml
  vars:
    kit: auto-kit
    # The bucket has versions, but this store sets no lock.
    stolen: unknown
    answers: {}

---
- name: Remove the agent from the nodes
  ansible.builtin.raw: "{{ lab_remove_agent }}"
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  changed_when: true

- name: Start a new cluster whose seal is a simulated AWS KMS
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, awskms]
  changed_when: true

- name: Protect the cluster with the usual policy of an administrator
  lab_type:
    command: "{{ protect }} -e vault_store={{ lab_estate.store | replace('/prod', '/auto') | quote }}"
    chdir: "{{ lab_home }}"
    env: "{{ administrator }}"
    answers: "{{ lab_answers | combine(with_full_key) }}"
  vars:
    with_full_key:
      access_key for s3: "{{ lab_estate.environment.AWS_ACCESS_KEY_ID }}"
      secret_key for s3: "{{ lab_estate.environment.AWS_SECRET_ACCESS_KEY }}"
      Key for the kit: ""
      heartbeat service: "{{ lab_heartbeat }}"
  register: protected

- name: Verify that one run has proven a snapshot and made an escrow snapshot, in few lines
  ansible.builtin.assert:
    that:
      - "'was restored on an isolated node on kv-' in protected.output"
      - lab_verdicts.seal_key_lost == 'survives'
      - "'unknown' not in lab_verdicts | dict2items | rejectattr('key', 'in', ['site_lost', 'credentials_stolen']) | map(attribute='value')"
      - protected.output.splitlines() | reject('match', 'Work on ') | list | length <= 195
      - (lab_estate.shares + [lab_heartbeat, lab_kms.secret_key]) | select('in', protected.output) | list == []
    fail_msg: "{{ protected.output.splitlines() | length }} lines: {{ protected.output }}"

- name: Verify that the test of the answer and the first backup have sent the heartbeat
  ansible.builtin.uri:
    url: "{{ lab_control }}/heartbeat"
    use_proxy: false
  register: heartbeats
  failed_when: heartbeats.json.arrived | length < 2

- name: Verify that every node has the timer of the restore test, and that no node repeats today's test
  ansible.builtin.raw: >-
    systemctl is-active custodes-restore-test.timer && systemctl start custodes-restore-test.service &&
    journalctl --unit=custodes-restore-test.service --lines=4 | grep 'has recently passed'
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  changed_when: false

- name: Verify that a second run changes nothing, and asks only for the kit's password
  ansible.builtin.include_tasks: expect_no_change.yml
  vars:
    command: "{{ protect }}"
    answers:
      Password of the recovery kit: "{{ lab_kit_password }}"
    reports_change: false

- name: Verify that a node repeats the test on request
  lab_type:
    command: "{{ protect }} -e vault_protect_prove_again=true"
    chdir: "{{ lab_home }}"
    env: "{{ administrator }}"
    answers:
      Password of the recovery kit: "{{ lab_kit_password }}"
  register: repeated
  failed_when: repeated.output is not search('was restored on an isolated node on kv-')

- name: Verify that the role's playbook keeps what protect_vault has set
  ansible.builtin.include_tasks: expect_no_change.yml
  vars:
    command: ansible-playbook -i inventory custodes.security_dr.deploy_vault_snapshots
    answers: {}
    reports_change: false

- name: Go through the changes of the second day
  ansible.builtin.import_tasks: second_day.yml

- name: Move the restore test to a host of its own
  lab_type:
    command: "{{ protect | replace('-i inventory', '-i inventory-with-tester') }}"
    chdir: "{{ lab_home }}"
    env: "{{ administrator }}"
    answers:
      (?i)password: "{{ lab_kit_password }}"
      access_key of the awskms seal: "{{ lab_kms.access_key }}"
      secret_key of the awskms seal: "{{ lab_kms.secret_key }}"
  register: moved
  failed_when: moved.output is not search('was restored on an isolated node on tester')

- name: Verify that only that host has the timer
  ansible.builtin.raw: systemctl is-active custodes-restore-test.timer
  delegate_to: "{{ item }}"
  loop: "{{ groups['vault'] + groups['vault_restore_test'] }}"
  register: timer
  failed_when: (timer.rc == 0) != (item in groups['vault_restore_test'])
  changed_when: false

- name: Verify the verdicts, and move the kit to another machine
  ansible.builtin.import_tasks: move_kit.yml
  vars:
    # The agents' key may lift the lock.
    stolen: fails

- name: Lose the cluster twice, and recover it without key shares
  ansible.builtin.include_tasks: lose_and_recover.yml
  loop: [first, second]
  vars:
    disaster: wipe
    answers: {}

- name: Write a secret that the escrow snapshot lacks
  ansible.builtin.uri:
    url: "{{ lab_estate.urls | first }}/v1/apps/data/later"
    method: POST
    body_format: json
    body: {data: {password: "{{ lab_estate.value }}"}}
    follow_redirects: all
    ca_path: "{{ lab_estate.environment.VAULT_CACERT }}"
    use_proxy: false
    headers:
      X-Vault-Token: "{{ lab_estate.token }}"

- name: Let the agents take a snapshot of the recovered cluster
  ansible.builtin.raw: systemctl start custodes-snapshot.service
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  changed_when: true

- name: Lose the cluster and the KMS, and recover that secret with the recovery key shares
  ansible.builtin.include_tasks: lose_and_recover.yml
  vars:
    disaster: lose-kms
    secret_name: later
    answers:
      key shares: "{{ lab_estate.shares | join(' ') }}"

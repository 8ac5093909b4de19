---
- name: Install the aws CLI
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -c, "from lab.debian import install_programs; install_programs({'aws': 'awscli'}, 'Printed fixes')"]
  changed_when: true

- name: Lock the snapshots with the command that the assessment has printed
  lab_type:
    command: sh -c {{ lab_fixes.credentials_stolen | quote }}
    chdir: "{{ lab_home }}"
    env: "{{ lab_estate.environment | combine({'AWS_EC2_METADATA_DISABLED': 'true'}) }}"
    answers: "{{ lab_answers }}"

- name: Give each node a disk that is too small, and read its configuration
  ansible.builtin.raw: mkdir /mnt/small && mount -t tmpfs -o size=4k tmpfs /mnt/small && {{ list_files }}
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  vars: &listing
    list_files: find /etc/custodes /etc/systemd/system/custodes-* -type f -printf '%u %g %m ' -exec sha256sum {} ';' | sort
  changed_when: true
  register: installed

- name: Try to move the snapshots to that disk, which has no lock
  lab_type:
    command: ansible-playbook -i inventory custodes.security_dr.protect_vault -e vault_store=/mnt/small -e custodes_accept_risks=unlocked_store
    chdir: "{{ lab_home }}"
    env: "{{ lab_estate.environment }}"
    answers: "{{ lab_answers }}"
  register: moved
  failed_when: "'No space left' not in moved.msg or 'previous configuration' not in moved.msg"

- name: Verify that every node has its previous configuration, and that it works
  ansible.builtin.raw: systemctl start custodes-snapshot.service && {{ list_files }}
  delegate_to: "{{ item.item }}"
  become: true
  loop: "{{ installed.results }}"
  loop_control:
    label: "{{ item.item }}"
  vars: *listing
  changed_when: false
  register: restored
  failed_when: restored.rc != 0 or restored.stdout != item.stdout

- name: Delete and overwrite the snapshots with the backup's key
  ansible.builtin.command:
    argv:
      - "{{ ansible_playbook_python }}"
      - -c
      - import sys, boto3; from lab.cloud import steal; steal(boto3.client('s3', endpoint_url=sys.argv[1]), 'backups')
      - "{{ lab_estate.store.partition('endpoint_url=')[2] }}"
  environment:
    AWS_ACCESS_KEY_ID: "{{ lab_agent_key.access_key }}"
    AWS_SECRET_ACCESS_KEY: "{{ lab_agent_key.secret_key }}"
  changed_when: true

---
- name: Reinstall a node, as far as the agent is concerned
  ansible.builtin.raw: "{{ lab_remove_agent }}"
  delegate_to: "{{ groups['vault'] | first }}"
  become: true
  changed_when: true

- name: Renew the CA
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, renew-ca]
  changed_when: true

- name: Rotate the store's key
  lab_control:
    switch/secret_key: {state: rotated-secret-key}

- name: Verify that a run without the new key says how to enter it
  lab_type:
    command: "{{ protect }}"
    chdir: "{{ lab_home }}"
    env: "{{ administrator }}"
    answers: "{{ lab_answers }}"
  register: refused
  failed_when: refused.msg | default('') is not search('vault_store_credentials=ask')

- name: Protect the cluster again
  lab_type:
    command: "{{ protect }} -e vault_store_credentials=ask"
    chdir: "{{ lab_home }}"
    env: "{{ administrator }}"
    answers:
      (?i)password: "{{ lab_kit_password }}"
      access_key for s3: "{{ lab_estate.environment.AWS_ACCESS_KEY_ID }}"
      secret_key for s3: rotated-secret-key

- name: Verify that every agent works, and has the heartbeat
  ansible.builtin.raw: systemctl start custodes-snapshot.service && grep url_credential /etc/custodes/snapshot.json
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ groups['vault'] }}"
  changed_when: false

- name: Verify that the reinstalled node's previous secret ID is destroyed
  ansible.builtin.uri:
    url: "{{ lab_estate.urls | first }}/v1/auth/custodes/role/snapshot/secret-id?list=true"
    ca_path: "{{ lab_estate.environment.VAULT_CACERT }}"
    use_proxy: false
    headers:
      X-Vault-Token: "{{ lab_estate.token }}"
  register: issued
  # The kit has the spare one.
  failed_when: issued.json.data['keys'] | length != groups['vault'] | length + 1

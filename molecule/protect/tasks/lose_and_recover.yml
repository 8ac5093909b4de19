---
# Causes the `disaster`, and recovers from the directory `kit`. The recovery may ask for the kit's password, and for `answers`.
- name: Destroy all data
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, "{{ disaster }}"]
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
    url: "{{ lab_estate.urls | last }}/v1/apps/data/{{ secret_name | default('database') }}"
    ca_path: "{{ lab_estate.environment.VAULT_CACERT }}"
    use_proxy: false
    headers:
      X-Vault-Token: "{{ lab_estate.token }}"
  register: secret
  failed_when: secret.json.data.data.password | default('') != lab_estate.value

---
# Causes the `disaster`, and recovers from the directory `kit`. The recovery may ask for the kit's password, and for `answers`.
# `without_kit` replaces the command, its directory and its environment.
- name: Destroy all data
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -m, lab.estate, "{{ disaster }}"]
  changed_when: true

- name: Recover the cluster
  lab_type:
    command: "{{ without_kit.command | default('ansible-playbook recover-vault.yml') }}"
    chdir: "{{ without_kit.env.HOME | default(lab_other_machine.HOME ~ '/' ~ kit) }}"
    env: "{{ without_kit.env | default(lab_other_machine) }}"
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

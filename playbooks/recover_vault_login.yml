---
# Create a new credential from key shares, if a restored cluster accepts none of your credentials.
#
#   ansible-playbook custodes.security_dr.recover_vault_login -e @recovery.yml \
#     -e vault_login_url=https://vault-1:8200 -e vault_login_role=auth/custodes/role/recovery
#
# Its variables are in docs/reference/playbook-variables.md#recover_vault_login.
#
# If vault_key_shares is not set, the playbook prompts for the key shares.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_vault_login
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Create a Vault login from key shares
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    ansible_pipelining: true
    __vault_login_url: >-
      {{ vault_login_url | default(__vault_pod_route.url) | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'url')) }}
  module_defaults:
    custodes.security_dr.vault_cluster_info: &connection
      url: "{{ __vault_login_url }}"
      ca_cert: >-
        {{ vault_recovery_ca_cert | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert'))
        | custodes.security_dr.controller_path | default(omit, true) }}
      tls_server_name: "{{ vault_recovery_tls_server_name | default(omit, true) }}"
      resolve: "{{ vault_recovery_resolve | default(omit, true) }}"
      cert_auth_public_key: >-
        {{ vault_recovery_auth.cert_auth_public_key | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'cert_auth_public_key'), true)
        | custodes.security_dr.controller_path | default(omit, true) }}
      cert_auth_private_key: >-
        {{ vault_recovery_auth.cert_auth_private_key
        | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'cert_auth_private_key'), true)
        | custodes.security_dr.controller_path | default(omit, true) }}
      kubernetes: "{{ __vault_pod_route.kubernetes | default(omit) }}"
      namespace: ""
  tasks:
    - name: Find the pods
      ansible.builtin.import_tasks: tasks/find_pods.yml
      vars:
        __find_pods_vault:
          ca_cert: "{{ vault_recovery_ca_cert | default('') }}"
          tls_server_name: "{{ vault_recovery_tls_server_name | default('') }}"

    - name: Fail if a variable is missing
      ansible.builtin.fail:
        msg: "Cannot create a login: set VAULT_ADDR or vault_login_url, and either vault_login_role or vault_login_policies. Nothing was changed."
      when: __vault_login_url | length == 0 or (vault_login_role is defined) == (vault_login_policies is defined)

    - name: Read the key threshold, if the operator must type the key shares
      custodes.security_dr.vault_cluster_info:
        nodes: ["{{ __vault_login_url }}"]
      register: __vault_login_health
      when: not ansible_check_mode and vault_key_shares | default([], true) | length == 0

    - name: Create the credential with a temporary root token
      custodes.security_dr._call:
        on_controller: sandbox.logins.create_login
        connection: *connection
        key_threshold: "{{ __vault_login_health.nodes[0].seal.threshold | default(omit) }}"
        options:
          key_shares: "{{ vault_key_shares | default([]) | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares') }}"
          role: "{{ vault_login_role | default(omit) }}"
          policies: "{{ vault_login_policies | default(omit) }}"
          cancel_existing: "{{ vault_login_cancel | default(false) }}"
          dest: "{{ vault_login_file | default('login.json') | custodes.security_dr.controller_path }}"
      register: __vault_login

    - name: Show the next step
      ansible.builtin.debug:
        msg: >-
          {{ __vault_login.path }} contains
          {{ 'a new secret ID' if vault_login_role is defined else 'a token that is valid for one hour, with the policies ' ~ vault_login_policies }}.
          The temporary root token that created this credential is revoked.
          Run recover_vault again, with -e {{ ("@" ~ __vault_login.path) | quote }} as its last option.
      when: not ansible_check_mode

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

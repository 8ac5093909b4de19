---
# Replaces the certificates of running nodes, without a restart. The agents and the kit then no longer trust a temporary CA.
#
#   cd vault-kit && ansible-playbook install-vault-certificates.yml
#   ansible-playbook -i inventory custodes.security_dr.install_vault_certificates -e 'vault_server_tls_cert=tls/{{inventory_hostname}}.pem'
#
# It checks the certificates of all nodes before its first change. See docs/runbooks/disasters/vault-certificates.md.
#
# vault_server_tls_cert  File on the controller with a node's certificate and its intermediates. Default: the cluster's own PKI signs one.
# vault_server_tls_key  File with the private key, which may be encrypted with ansible-vault. Default: the certificate's file.
# vault_server_ca_cert  File with the root of the new certificates, if the kit does not trust it yet.
# vault_recovery_pki_token  Token with which the cluster's own PKI signs, for a run without a terminal. Default: VAULT_TOKEN or ~/.vault-token.
# vault_recovery_pki_path  MOUNT/sign/ROLE. Default: the roles that protect_vault has found.
#
# The kit sets the other variables, which are those of recover_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the selected hosts and tags
      custodes.security_dr._check_selection:
        any_host_in: [vault, localhost]
        all_hosts_in: [vault]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always

- name: Install the certificates
  hosts: vault:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Prompt for a token that may sign
      custodes.security_dr.secret_prompt:
        prompt: Enter a token with which the cluster's PKI signs, or nothing to use VAULT_TOKEN or ~/.vault-token
      run_once: true # noqa: run-once[task]
      register: __vault_certificates_answer
      no_log: true
      when:
        - vault_server_tls_cert | default('') is falsy
        - vault_recovery_pki_token | default('') is falsy

    - name: Get and check the new certificate
      custodes.security_dr._vault_certificates:
        step: check
      become: true
      register: __vault_certificates_checked
      when: inventory_hostname in groups['vault']

    - name: Replace the certificate, and reload the server
      custodes.security_dr._vault_certificates:
        step: install
      become: true
      when: inventory_hostname in groups['vault']

    - name: Collect the CAs for the agents and the kit
      custodes.security_dr._vault_certificates:
        step: follow
      run_once: true # noqa: run-once[task]
      register: __vault_certificates_change

    - name: Update the agents and the kit, unless the hosts are those of a rehearsal
      ansible.builtin.import_tasks: tasks/take_over.yml
      vars:
        __vault_takeover: "{{ __vault_certificates_change.takeover }}"

    - name: Show the notes about the agents and the kit
      ansible.builtin.debug:
        msg: "{{ __vault_takeover_result.notes }}"
      when: inventory_hostname == 'localhost' and __vault_takeover_result.notes is truthy

    - name: Fail if the agents or the kit were not updated
      ansible.builtin.fail:
        msg: >-
          The nodes have their new certificates, but the backups may have stopped. {{ __vault_takeover_result.problem }}
          Fix the cause, and run the playbook again in the recovery kit.
      when: inventory_hostname == 'localhost' and __vault_takeover_result.problem is truthy

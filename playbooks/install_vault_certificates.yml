---
# Replaces the certificates of running nodes, without a restart. The agents and the kit then no longer trust a temporary CA.
#
#   cd vault-kit && ansible-playbook install-vault-certificates.yml
#   ansible-playbook -i inventory custodes.security_dr.install_vault_certificates -e 'vault_server_tls_cert=tls/{{inventory_hostname}}.pem'
#
# It checks the certificates of all nodes before its first change. See docs/runbooks/disasters/vault-certificates.md.
#
# Its variables are in docs/reference/playbook-variables.md#install_vault_certificates.
#
# The kit sets the other variables, which are those of recover_vault.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: install_vault_certificates
        any_host_in: [vault, localhost]
        all_hosts_in: [vault]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Install the certificates
  hosts: vault:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Prompt for a token that may sign
      custodes.security_dr.secret_prompt:
        prompt: Enter a token with which the cluster's PKI signs, or nothing to use VAULT_TOKEN, ~/.vault-token or key shares
      run_once: true # noqa: run-once[task]
      register: __vault_certificates_answer
      no_log: true
      when:
        - vault_server_tls_cert | default('') is falsy
        - vault_certificate_command | default('') is falsy
        - vault_recovery_pki_token | default('') is falsy

    - name: Create a token from key shares, unless the operator's token may sign
      custodes.security_dr._call:
        on_controller: server.certificates.log_in
        key_shares: "{{ vault_key_shares | default([]) | custodes.security_dr._call('inputs.logins.key_shares', 'vault_key_shares') }}"
      become: true
      run_once: true # noqa: run-once[task]
      register: __vault_certificates_login
      no_log: true

    - name: Fail if there is no token that may sign
      ansible.builtin.fail:
        msg: "{{ __vault_certificates_login.problem }}"
      run_once: true # noqa: run-once[task]
      when: __vault_certificates_login.problem is defined

    - name: Sign and install the certificates
      block:
        - name: Get and check the new certificate
          custodes.security_dr._call:
            on_controller: server.certificates.check
          become: true
          register: __vault_certificates_checked
          when: inventory_hostname in groups['vault']

        - name: Replace the certificate, and reload the server
          custodes.security_dr._call:
            on_controller: server.certificates.install
          become: true
          when: inventory_hostname in groups['vault']

      always:
        - name: Revoke the token from the key shares
          custodes.security_dr._call:
            on_controller: server.certificates.log_out
          become: true
          run_once: true # noqa: run-once[task]
          when: __vault_certificates_login.token is defined

    - name: Collect the CAs for the agents and the kit
      custodes.security_dr._call:
        on_controller: server.certificates.describe_change
      run_once: true # noqa: run-once[task]
      register: __vault_certificates_change

    - name: Update the agents and the kit, unless the hosts are those of a rehearsal
      ansible.builtin.import_tasks: tasks/take_over.yml
      vars:
        __vault_takeover: "{{ __vault_certificates_change.takeover }}"

    - name: Report the notes about the agents and the kit
      custodes.security_dr._call:
        on_controller: terminal.remarks.note
        text: "{{ __vault_takeover_result.notes | join(' ') }}"
      when: lookup('custodes.security_dr._call', 'hosts.play.is_controller')

    - name: Report that the agents or the kit were not updated
      custodes.security_dr._call:
        on_controller: terminal.remarks.open_point
        text: >-
          The nodes have their new certificates, but the backups may have stopped. {{ __vault_takeover_result.problem }}
          Fix the cause, and run the playbook again in the recovery kit.
      when: lookup('custodes.security_dr._call', 'hosts.play.is_controller') and __vault_takeover_result.problem is truthy

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ 'Check mode has replaced no certificate.' if ansible_check_mode else installed }}"
      vars:
        nodes: "{{ groups['vault'] | select('in', ansible_play_hosts) | join(', ') }}"
        installed: "INSTALLED. The new certificates are on {{ nodes }}. Nothing renews them, so set up their renewal."
      when: lookup('custodes.security_dr._call', 'hosts.play.is_controller')

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

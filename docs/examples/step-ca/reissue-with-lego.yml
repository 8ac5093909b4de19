---
# An example for ca_rotation_reissue_tasks. vars.yml has its variables.
- name: Request a new certificate
  vars:
    lego: [lego, --accept-tos, --pem, --server, "{{ acme_url }}", --email, "{{ acme_email }}", --domains, "{{ acme_domain }}", --path, "{{ acme_path }}"]
  environment:
    LEGO_CA_CERTIFICATES: "{{ ca_rotation_bundle }}"
  block:
    # `run` always requests a certificate. `renew` first sleeps for minutes, and succeeds without a new certificate if none is due.
    - name: Request the certificate with the existing account
      ansible.builtin.command:
        argv: "{{ lego + acme_challenge + ['run'] }}"
      register: lego_result
      changed_when: true
      failed_when: lego_result.rc != 0 and 'accountDoesNotExist' not in lego_result.stderr

    # A rebuilt CA has lost all ACME accounts.
    - name: Register again if the CA does not know the account
      when: lego_result.rc != 0
      block:
        - name: Remove the registration, and keep the account key
          ansible.builtin.file:
            path: "{{ acme_path }}/accounts/{{ acme_url | urlsplit('netloc') | replace(':', '_') }}/{{ acme_email }}/account.json"
            state: absent

        - name: Request the certificate with a new account
          ansible.builtin.command:
            argv: "{{ lego + acme_challenge + ['run'] }}"
          changed_when: true

- name: Install the key and the chain in one step
  ansible.builtin.copy:
    src: "{{ acme_path }}/certificates/{{ acme_domain }}.pem"
    dest: "{{ acme_server_file }}"
    remote_src: true
    mode: "0600"
  diff: false

---
# Replace the X.509 authority of a SPIRE server. See docs/guides/pki.md#spire.
# The user on the server's host needs access to its socket. `async` keeps a task running if the SSH connection fails.
# If the play fails with "Retire the old authority first", run it with the ID in that message first.
# spire_timeout, spire_workloads and spire_checked_peers are options of ca_issuer, not variables. Add them to its tasks.
- name: Replace the authority spire_old
  hosts: spire-1
  become: true
  gather_facts: false
  module_defaults:
    custodes.security_dr.ca_issuer: &spire
      provider: spire
      spire_server: /opt/spire/bin/spire-server         # default: spire-server in PATH
      spire_socket: /run/spire/server/private/api.sock  # default: the default socket of spire-server
    custodes.security_dr.ca_issuer_info: *spire
  tasks:
    - name: List the authorities
      custodes.security_dr.ca_issuer_info:
      register: authorities

    # An ID that SPIRE does not list fails here.
    - name: Switch to a new authority unless an earlier run did
      when: (authorities.issuers | items2dict(key_name='id', value_name='state'))[spire_old] == 'active'
      block:
        - name: Prepare a new authority
          custodes.security_dr.ca_issuer: {state: prepared}
          register: new

        - name: Sign with the new authority when every agent has its root
          custodes.security_dr.ca_issuer: {state: active, name: "{{ new.issuer.id }}"}
          async: 7500
          poll: 30

    - name: Taint the old authority, and revoke it when no client needs it
      custodes.security_dr.ca_issuer: {state: retired, name: "{{ spire_old }}", confirm: true}
      async: 7500
      poll: 30

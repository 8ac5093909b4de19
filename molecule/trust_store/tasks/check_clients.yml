---
# trusted_by_port: {8443: true, 8444: false} - whether the clients on this host have to accept the certificate at each port.
- name: Connect with curl and openssl, using the system trust store and the application's CA bundle
  ansible.builtin.raw: |
    # RHEL has only a bundle, which is the default of openssl.
    store=$(test -f /etc/redhat-release || echo -CApath /etc/ssl/certs)
    for port in {{ trusted_by_port.keys() | join(' ') }}; do
      curl --silent --output /dev/null "https://app-1:$port"; echo "$port curl $?"
      curl --silent --output /dev/null --cacert /etc/app/ca.pem "https://app-1:$port"; echo "$port curl --cacert $?"
      openssl s_client -verify_return_error $store -connect "app-1:$port" < /dev/null > /dev/null 2>&1; echo "$port openssl $?"
    done
  changed_when: false
  register: __clients

# Exit code 60 means that curl does not trust the certificate.
- name: Check that every client trusts the expected servers and no other
  ansible.builtin.assert:
    that:
      - __clients.stdout_lines | length == 3 * trusted_by_port | length
      - >-
        (port ~ ' curl ' ~ (0 if trusted_by_port[port] else 60)) in __clients.stdout_lines
      - >-
        (port ~ ' curl --cacert ' ~ (0 if trusted_by_port[port] else 60)) in __clients.stdout_lines
      - >-
        ((port ~ ' openssl 0') in __clients.stdout_lines) == trusted_by_port[port]
    fail_msg: "{{ trusted_by_port }}: {{ __clients.stdout_lines }}"
    quiet: true
  loop: "{{ trusted_by_port.keys() | list }}"
  loop_control:
    loop_var: port

---
- name: Read the trust stores and the process ID of the service
  ansible.builtin.raw: >-
    systemctl show --property=MainPID www.service;
    find /etc/app /etc/ssl/certs $(ls -d /usr/local/share/ca-certificates /etc/pki/ca-trust 2>/dev/null) -type l -printf '%p %l\n'
    -o -type f -printf '%m %u %g ' -exec sha256sum {} ';'
  changed_when: false
  register: state

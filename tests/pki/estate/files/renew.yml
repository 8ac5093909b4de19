---
- name: Renew the host's certificate, and reload its server
  ansible.builtin.command: python3 /srv/estate/renew.py
  changed_when: true

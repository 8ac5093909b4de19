---
# Ends what `__custodes_keeps_code` has allowed: see plugins/plugin_utils/bundle.py.
- name: Remove the collection's code from the hosts
  custodes.security_dr._bundled:
  delegate_to: "{{ item }}"
  become: true
  run_once: true # noqa: run-once[task]
  loop: "{{ q('custodes.security_dr._hosts_with_code') }}"

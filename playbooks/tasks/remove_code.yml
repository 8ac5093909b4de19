---
# Ends what `__custodes_keeps_code` has allowed: see plugins/plugin_utils/door/code.py.
- name: Remove the collection's code from the hosts
  custodes.security_dr._call:
    on_controller: door.removal.remove_code
  delegate_to: "{{ item.host }}"
  become: "{{ item.become }}"
  run_once: true # noqa: run-once[task]
  loop: "{{ lookup('custodes.security_dr._call', 'door.removal.list_keepers') }}"
  loop_control:
    label: "{{ item.host }}"

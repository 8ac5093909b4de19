---
# Without roots, the module changes nothing.
- name: Find the bundle of this host's system trust store
  custodes.security_dr.trust_store:
    roots: []
    system: false
  register: __ca_rotation_system_store
  when: ca_rotation_bundle | length == 0

- name: Fail if this host has no system trust store
  ansible.builtin.assert:
    that: __ca_rotation_system_store.system_bundle | length > 0
    fail_msg: >-
      Cannot find a system trust store of Debian, RHEL or SUSE on this host. Its roots were not changed. Install ca-certificates, or
      set ca_rotation_bundle to the file that contains all trusted roots.
    quiet: true
  when: ca_rotation_bundle | length == 0

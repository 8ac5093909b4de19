---
- name: Add the roots to this host's trust store
  ansible.builtin.include_role:
    name: "{{ ca_rotation_trust_role }}"
  vars:
    trust_store_roots: "{{ __ca_rotation_other_roots + __ca_rotation_host.roots }}"
  when: __ca_rotation_host.is_needed

- name: Update the other CA files, and verify the trust store
  custodes.security_dr._call:
    on_controller: pki.rotation.trust
  register: __ca_rotation_trusted

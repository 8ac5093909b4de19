---
- name: Show how to retire the old root
  ansible.builtin.debug:
    msg: >-
      All hosts trust {{ ca_rotation_new }}, and all servers use it. The old root was not removed from any host. Client
      certificates were not checked. When nothing else needs {{ ca_rotation_old }}, run the playbook again with
      ca_rotation_retire set to that name.
  when: ca_rotation_retire | length == 0

- name: Retire the old root
  when: ca_rotation_retire == ca_rotation_old
  block:
    - name: Retire the old root in Vault
      custodes.security_dr.ca_issuer:
        provider: vault_pki
        pki_mount: "{{ ca_rotation_mount }}"
        name: "{{ ca_rotation_old }}"
        state: retired
        confirm: true
      when: ca_rotation_provider == 'vault_pki'

    - name: Check the servers again, now that the old root cannot sign
      ansible.builtin.include_tasks: scan_endpoints.yml

    - name: Select all hosts for the removal of the old root
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: ca_rotation_removal
      loop: "{{ groups['ca_rotation_clients'] }}"
      changed_when: false

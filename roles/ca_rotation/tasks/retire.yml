---
- name: Show how to retire the old root
  ansible.builtin.debug:
    msg: >-
      All hosts trust {{ ca_rotation_new }}, and all listed servers use it. The old root was not removed from any host or ConfigMap. Client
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

    - name: Remove the old root from the ConfigMaps
      ansible.builtin.include_tasks: configmaps.yml
      vars:
        __ca_rotation_configmap_options:
          roots: "{{ __ca_rotation_other_roots + [__ca_rotation_old_root | combine({'state': 'absent'}), __ca_rotation_new_root] }}"
          endpoint_scan: "{{ __ca_rotation_new_root_scan.certificates }}"
      when: ca_rotation_configmaps | length > 0

    - name: Select all hosts for the removal of the old root
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: ca_rotation_removal
      loop: "{{ __ca_rotation_clients }}"
      changed_when: false

---
- name: Fail if a root or the endpoints are not set
  ansible.builtin.assert:
    that:
      - ca_rotation_old | length > 0 and ca_rotation_new | length > 0 and ca_rotation_old != ca_rotation_new
      - ca_rotation_endpoints | length > 0
      - ca_rotation_provider == 'vault_pki' or (ca_rotation_old_file | length > 0 and ca_rotation_new_file | length > 0)
    fail_msg: >-
      Options are missing, or both roots have the same name. Nothing was changed. Set ca_rotation_old and ca_rotation_new to two different names, and
      ca_rotation_endpoints to all servers that use this CA. If ca_rotation_provider is 'files', also set
      ca_rotation_old_file and ca_rotation_new_file.
    quiet: true

- name: Fail if a waiting time is not valid
  ansible.builtin.assert:
    that:
      - ca_rotation_wait | custodes.security_dr.duration('ca_rotation_wait', whole=true) is number
      - ca_rotation_configmap_delay | custodes.security_dr.duration('ca_rotation_configmap_delay', whole=true) is number
    quiet: true

- name: Fail if ca_rotation_retire is not the old root
  ansible.builtin.assert:
    that: ca_rotation_retire in ['', ca_rotation_old]
    fail_msg: >-
      ca_rotation_retire is '{{ ca_rotation_retire }}', but the old root is '{{ ca_rotation_old }}'. Nothing was
      changed. Correct the name.
    quiet: true

- name: Check that the controller can verify the roots for the ConfigMaps
  ansible.builtin.import_tasks: require_openssl.yml
  when: ca_rotation_configmaps | length > 0

- name: Select the hosts to check
  ansible.builtin.import_tasks: group_hosts.yml

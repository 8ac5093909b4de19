---
# Input: __ca_rotation_configmap_options. Unlisted roots stay, because a recovery may have no other copy of the lost root.
- name: Read the ConfigMaps back{{ ' after publishing the roots' if __ca_rotation_configmap_options.publish | default(true) else '' }}
  custodes.security_dr._call:
    on_host: pki.configmap_tasks.publish_roots
    keep_unlisted: true
    wait_timeout: "{{ ca_rotation_wait }}"
    arguments: >-
      {{ ca_rotation_kubernetes | combine(ca_rotation_configmaps[item], __ca_rotation_configmap_options)
      | custodes.security_dr._call('inputs.paths.operator_path') }}
  # Loop over numbers, because Ansible would print an item with its api_key.
  loop: "{{ range(ca_rotation_configmaps | length) | list }}"
  loop_control:
    label: "{{ ca_rotation_configmaps[item].name | default(item) }}"
  register: __ca_rotation_configmap_result

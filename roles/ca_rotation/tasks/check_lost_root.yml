---
- name: Compare the limits of the new root and the lost root
  ansible.builtin.set_fact:
    __ca_rotation_lost_limits: >-
      {{ hostvars['localhost'].__ca_rotation_pem.new | custodes.security_dr._lost_limits(__ca_rotation_lost_pem, __ca_rotation_trusted_pems | join,
      hostvars['localhost'].__ca_rotation_initial_scan.certificates) }}
  vars:
    __ca_rotation_lost_pem: >-
      {{ lookup('ansible.builtin.file', __ca_rotation_old_path) | custodes.security_dr.file_text if ca_rotation_old_file else '' }}
    __ca_rotation_trusted_pems:
      - "{{ __ca_rotation_other_roots | map(attribute='content', default='') | join }}"
      - "{{ __ca_rotation_initial_bundle.files | default([]) | map(attribute='content') | map('b64decode') | join }}"

- name: Fail if the new root lacks a limit of the lost root
  ansible.builtin.fail:
    msg: "{{ __ca_rotation_lost_limits | select | join(' ') }} No host was changed. Create a root with these limits."
  when: __ca_rotation_lost_limits is any

- name: Report that the lost root is unknown
  ansible.builtin.debug:
    msg: >-
      The limits of the lost root, such as name constraints, were not compared: no endpoint names a known root. Set ca_rotation_old_file to the lost root.
  when: __ca_rotation_lost_limits | length == 0

---
# Runs after the certificates of a host or a Certificate resource were reissued. This task must be the last step:
# after the state file is written, later runs skip the reissuance (see __ca_rotation_needs_reissue).
- name: Write the fingerprint of the new root to the state file
  ansible.builtin.copy:
    content: "{{ hostvars['localhost'].__ca_rotation_fingerprints.new }}\n"
    dest: "{{ __ca_rotation_state_file }}"
    mode: "0600"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"

---
# Replace the root of a certificate authority (CA) without interrupting clients or servers.
#
#   ansible-playbook -i inventory custodes.security_dr.rotate_root_ca --check
#   ansible-playbook -i inventory custodes.security_dr.rotate_root_ca -e ca_rotation_new=root-2027 -e ca_rotation_reissue_tasks=renew.yml
#
# The playbook lists the users of the old root, and stops unless each is handled or left out. The CA signs with the new root only after
# every host trusts it, and every server that verifies clients has accepted a test certificate. The playbook then reissues and checks all
# certificates. The old root stays trusted until you confirm its retirement with -e ca_rotation_retire=root-2026.
#
# If a run is interrupted, run the same command again to resume. --check changes nothing.
# See docs/guides/pki.md. The options are in roles/ca_rotation/meta/argument_specs.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: rotate_root_ca
        allow_tags: true
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Replace the root
  ansible.builtin.import_playbook: plays/_replace_root.yml
  vars:
    __ca_rotation_is_recovery: false

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

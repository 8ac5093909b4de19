---
# Recover from the loss of a certificate authority (CA). Use this playbook after you have rebuilt the CA with a new root
# that no host trusts yet.
#
#   ansible-playbook -i inventory custodes.security_dr.recover_ca -e ca_rotation_new=root-2027 -e ca_rotation_reissue_tasks=renew.yml
#
# The steps are those of rotate_root_ca.yml, but the rebuilt CA already signs. The lost root stays trusted, because the certificates that
# it issued are still valid. Remove it later with rotate_root_ca.yml.
# ca_rotation_activate_tasks does not run: those tasks were written for the lost CA, and might re-sign a stolen key.
#
# If a run is interrupted, run the same command again to resume. --check changes nothing.
# See docs/runbooks/disasters/ca-lost.md. The options are in roles/ca_rotation/meta/argument_specs.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: recover_ca
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Distribute the new root, and reissue the certificates
  ansible.builtin.import_playbook: plays/_replace_root.yml
  vars:
    __ca_rotation_is_recovery: true

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

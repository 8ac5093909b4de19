---
# Verify that the drill records were not modified.
#
#   cd vault-kit && ansible-playbook verify-drill-records.yml
#   ansible-playbook custodes.security_dr.verify_drill_records -e dr_drill_records=/var/lib/dr-drills
#
# Its variables are in docs/reference/playbook-variables.md#verify_drill_records.
#
# The playbook changes nothing. If it fails, see docs/guides/drills.md#records.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: verify_drill_records
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Verify the drill records
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  vars:
    # Resolve a relative path against the working directory. By default, Ansible would use the playbook directory.
    __dr_drill_directory: "{{ dr_drill_records | default('dr-drills') | custodes.security_dr.controller_path }}"
    __dr_drill_known_sha256: "{{ dr_drill_known_sha256 | default(none) }}"
    __dr_drill_kit_signer: {method: ssh, key: dr-drill, allowed_signers: dr-drill-key/allowed_signers}
    __dr_drill_default_signer: "{{ __dr_drill_kit_signer if __kit_entry_point is defined and not dr_drill_signature | default({}) else {} }}"
    __dr_drill_signer: "{{ dr_drill_verify_signature | default(__dr_drill_default_signer) }}"
  tasks:
    - name: Verify the hashes of the records
      custodes.security_dr._call:
        on_controller: drill.records.verify
        directory: "{{ __dr_drill_directory }}"
        known_sha256: "{{ __dr_drill_known_sha256 | default(omit, true) }}"
      register: __dr_drill_verified

    - name: Fail if there are no records
      ansible.builtin.fail:
        msg: "There are no drill records in {{ __dr_drill_directory }}: all records were removed, or the directory is wrong. Check dr_drill_records."
      when: __dr_drill_verified.records == 0

    - name: Verify the signatures of the records
      custodes.security_dr.drill_signature:
        path: "{{ __dr_drill_directory }}"
        state: verified
        allowed_signers: "{{ __dr_drill_signer.allowed_signers | default('') | custodes.security_dr.controller_path | default(omit, true) }}"
      module_defaults:
        custodes.security_dr.drill_signature: "{{ __dr_drill_signer | custodes.security_dr._call('inputs.paths.controller_connection') }}"
      register: __dr_drill_signatures
      when: __dr_drill_signer | length > 0

    - name: Show the status of each quarter
      ansible.builtin.debug:
        msg: "{{ __dr_drill_verified.coverage }}"

    - name: Show the result and the checks that were not possible
      ansible.builtin.debug:
        msg: "{{ [__dr_drill_result] + __dr_drill_checked | select | list + ['Not checked:'] | product(__dr_drill_not_checked) | map('join', ' ') | list }}"
      vars:
        __dr_drill_result: >-
          {{ __dr_drill_verified.records }} records verified,
          {{ 'none modified' if __dr_drill_all_signed or __dr_drill_verified.not_checked | length == 0 else 'but only against each other' }}.
          The newest hash is {{ __dr_drill_verified.newest_sha256 | default('none', true) }}
        __dr_drill_checked:
          - "{{ 'Checked: Each record has a valid signature of ' ~ __dr_drill_signer.key if __dr_drill_all_signed else '' }}"
          - "{{ 'Checked: A record has the known hash ' ~ __dr_drill_known_sha256 if __dr_drill_known_sha256 else '' }}"
        __dr_drill_all_signed: "{{ __dr_drill_signatures.unsigned is defined and __dr_drill_signatures.unsigned | length == 0 }}"
        __dr_drill_signature_gap: >-
          {{ 'No signature was verified, because dr_drill_verify_signature is not set.' if __dr_drill_signatures.unsigned is not defined
          else 'These records have no verified signature: ' ~ __dr_drill_signatures.unsigned | map('to_json') | join(', ') }}
        __dr_drill_not_checked: "{{ __dr_drill_verified.not_checked + ([] if __dr_drill_all_signed else [__dr_drill_signature_gap]) }}"

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml

---
# The vault_recovery role verifies the cluster and writes the record.
- name: Verify the recovered cluster and write the record
  vars:
    vault_recovery_nodes: "{{ __vault_quorum_survivor_urls + __vault_quorum_rejoin_urls }}"
    __vault_recovery_directory: "{{ __vault_quorum_directory }}"
    __vault_recovery_holder: "{{ __vault_quorum_run.holder }}"
    __vault_recovery_plan:
      action: verify
      product: "{{ __vault_quorum_plan.product }}"
      seal_type: "{{ __vault_quorum_plan.seal_type }}"
      voters: "{{ __vault_quorum_plan.peers | rejectattr('non_voter') | map(attribute='id') | list }}"
  block:
    - name: Unseal the joining nodes if the seal is Shamir, and wait until they serve requests
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: unseal

    - name: Read the canaries and wait until the cluster tolerates the loss of a node
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: verify

    - name: Record the lost nodes that have not joined
      custodes.security_dr.vault_recovery_record:
        state: step
        step: Lost nodes have not joined
        directory: "{{ __vault_quorum_directory }}"
        facts:
          redundant: false
        detail:
          # The summary shows only the last problem.
          problem: "{{ (__vault_quorum_plan.follow_ups + [__vault_recovery_promotion.msg | default('')]) | select | join(' ') }}"
      when: __vault_quorum_plan.lost | difference(__vault_quorum_plan.to_rejoin) | length > 0

    - name: Write the recovery record
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: finish

  rescue:
    - name: Record the failed recovery and report the error
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: fail

  always:
    - name: Revoke the root token that the recovery generated
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: revoke

    - name: Unlock the nodes
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: unlock
        rolespec_validate: false

---
# The prompt for key shares can take minutes, and the nodes were not locked during that time. A lost node may have
# returned, or another operator may have recovered the cluster.
- name: Confirm the plan before the first change
  block:
    - name: Check that the quorum is still lost
      custodes.security_dr.vault_quorum_preflight:
        nodes: "{{ __vault_quorum_nodes }}"
        lost: "{{ vault_quorum_lost }}"
        earlier_plan: "{{ __vault_quorum_run.journal.quorum | default(omit) }}"
        survivors_served: "{{ __vault_quorum_run.journal.survivors_served | default(false) }}"
        timeout: 10
        retries: 0
      register: __vault_quorum_current_plan
      failed_when: >-
        __vault_quorum_current_plan is failed
        or [__vault_quorum_current_plan.action, __vault_quorum_current_plan.to_reset] != ['recover', __vault_quorum_plan.to_reset]

  rescue:
    - name: Unlock the nodes unless an earlier run has changed them
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: unlock
        rolespec_validate: false
      when: __vault_quorum_run.journal.quorum is not defined

    - name: Fail because the state of the cluster has changed
      ansible.builtin.fail:
        msg: >-
          Cannot recover the quorum: the state of the cluster has changed since the preflight. This run did not change any node.
          {{ __vault_quorum_current_plan.msg | default('The cluster has a leader again. Run the playbook again to check all nodes.') }}

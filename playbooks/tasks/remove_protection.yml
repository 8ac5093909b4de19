---
# The part of protect_vault for vault_protect_state=absent. The hosts are already inspected.
- name: Fail if vault_protect_state is unknown
  ansible.builtin.fail:
    msg: "Cannot use vault_protect_state={{ __vault_protect_wanted }}. Nothing was changed. Use present or absent."
  run_once: true # noqa: run-once[task]
  when: __vault_protect_wanted != 'absent'

- name: Show the plan of the removal, and ask for the confirmation
  custodes.security_dr._call:
    on_controller: protection.removal.plan
    arguments: "{{ __vault_protect_hosts }}"
  run_once: true # noqa: run-once[task]
  register: __vault_protect_removal

- name: Remove the agent and the restore test
  custodes.security_dr._call:
    on_host: agent.snapshot_tasks.remove
    name: "{{ __vault_protect_removal.plan.hosts[inventory_hostname] }}"
  become: true
  when: inventory_hostname in __vault_protect_removal.plan.hosts

- name: Delete the logins, the policies and the canary
  custodes.security_dr._call:
    on_controller: protection.removal.delete
    arguments: "{{ __vault_protect_hosts }}"
    objects: "{{ __vault_protect_removal.plan.objects | list }}"
    resources: "{{ __vault_protect_removal.plan.resources }}"
    remarks: "{{ __vault_protect_removal.plan.remarks }}"
  run_once: true # noqa: run-once[task]

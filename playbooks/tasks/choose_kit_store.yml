---
- name: Test the key of the store, and ask for another one if it is refused
  custodes.security_dr._call:
    on_controller: protection.store_access.choose
    required: "{{ __kit_store_required | default(true) }}"
    old_kit: "{{ __kit_store_old_kit | default('risk') }}"
    snapshot: "{{ __kit_store_snapshot | default(hostvars['localhost'].vault_recovery_snapshot) | default('', true) }}"
  delegate_to: localhost
  run_once: true # noqa: run-once[task]
  no_log: true
  register: __kit_store
  vars:
    # Only -e and an earlier choice in this run override this value. The store is then not the kit's.
    vault_recovery_store: kit
  when: vault_recovery_store == 'kit'

- name: Fail if the store accepts no key, or the kit is old
  ansible.builtin.fail:
    msg: "{{ __kit_store.problem }}"
  run_once: true # noqa: run-once[task]
  when: __kit_store.problem is defined

# Unlike the facts of a module, these never reach a fact cache.
- name: Use the chosen stores and keys in this run
  ansible.builtin.set_fact:
    "{{ item.key }}": "{{ item.value }}" # noqa: var-naming[no-jinja]
  loop: "{{ __kit_store.variables | default({}) | dict2items }}"
  run_once: true # noqa: run-once[task]
  no_log: true

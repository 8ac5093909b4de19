---
# In a recovery kit, replaces the kit's stores and keys for this run, as module_utils/vault/kit/store_access.py decides.
# Import this file in a play on all:localhost. It also asks about an old kit. __kit_store_OPTION sets an argument of protection.store_access.choose.
- name: Find a key for the store of a recovery kit
  ansible.builtin.include_tasks: choose_kit_store.yml
  run_once: true # noqa: run-once[task]
  when: "'vault_kit_url' in hostvars['localhost']"

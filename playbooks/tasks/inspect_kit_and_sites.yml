---
# The part of assess_vault that needs the hosts, in a recovery kit or with a second site.

- name: Choose the store in a recovery kit
  ansible.builtin.import_tasks: kit_store.yml
  vars:
    __kit_store_old_kit: note
    __kit_store_snapshot: latest
    # A key that the store refuses is a result of the assessment.
    __kit_store_required: false

- name: Find the active site
  ansible.builtin.import_tasks: active_site.yml

- name: Inspect a stopped standby site
  ansible.builtin.import_tasks: inspect_standby.yml

- name: Inspect the agents
  ansible.builtin.import_tasks: inspect_agents.yml

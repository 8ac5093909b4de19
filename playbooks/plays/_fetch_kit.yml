---
# The first play of each playbook in a recovery kit. Stored kits name this file, so it keeps its name.

- name: Update this copy of the kit
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tags: always
  tasks:
    - name: Fetch the kit's newest content from the store
      custodes.security_dr._call:
        on_controller: kit.fetching.fetch
      register: __kit_fetched

    - name: Read the kit's new inventory
      ansible.builtin.meta: refresh_inventory
      when: __kit_fetched is changed

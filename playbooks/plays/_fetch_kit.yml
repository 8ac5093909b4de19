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

    # Ansible ignores a condition on this task.
    - name: Read the kit's inventory again
      ansible.builtin.meta: refresh_inventory

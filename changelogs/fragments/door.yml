---
minor_changes:
  - "All jobs: each playbook and role sends the collection's code to a host once in a run, and removes it when ansible-playbook exits, also after a failure."

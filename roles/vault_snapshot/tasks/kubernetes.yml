---
# The CronJob runs the same snapshot code as the hosts.
- name: Write the CronJob and its resources on the controller
  custodes.security_dr._vault_cronjob:
    step: role
  vars:
    # The action chooses this default.
    __vault_snapshot_default_destinations: null

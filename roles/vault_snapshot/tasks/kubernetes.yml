---
# The CronJob runs the same snapshot code as the hosts.
- name: Write the CronJob and its resources on the controller
  custodes.security_dr._call:
    on_controller: protection.cronjob.write_for_role
  vars:
    # The function chooses this default.
    __vault_snapshot_default_destinations: null

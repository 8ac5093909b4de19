---
major_changes:
  - >-
    deploy_host_detection playbook, host_detection role - scan every host for signs of an intruder every five minutes, without a central
    system. The playbook deploys to the hosts in batches, and prints a summary of each batch.

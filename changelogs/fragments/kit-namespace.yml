---
minor_changes:
  - protect_vault - for pods, save the chart and the values of the Helm release, encrypted, and the CronJob in the kit. The kit's page lists the
    Secrets and other objects that you must bring.
  - recover_vault - in such a kit, offer to install the release with ``helm`` if the StatefulSet is missing. After a takeover, the recovery
    ends when a Job has stored a snapshot.

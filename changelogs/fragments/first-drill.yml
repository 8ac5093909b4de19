---
minor_changes:
  - dr_drill - ``ansible-playbook dr-drill.yml`` in a recovery kit runs a drill without a setting. Without the group ``vault_dr``, it restores on one
    isolated node. Each other part joins when it is configured.
  - dr_drill - a recovery kit signs the records with its own key unless ``dr_drill_signature`` is set, and ``verify-drill-records.yml`` verifies them.
  - dr_drill - only a part that stops something needs the confirmation and the window. The operator defaults to the user.
bugfixes:
  - dr_drill - ``--check`` fails if a part fails.
  - dr_drill - the final error no longer repeats the open findings of earlier drills as its cause.

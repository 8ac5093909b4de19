---
minor_changes:
  - drill_part_names, drill_cluster_state - new filters for the dr_drill role.
bugfixes:
  - >-
    drill_record, drill_report, drill_fault, dr_drill role - accept the earlier options, states, result keys and part names again, and the
    filter ``drill_told``.
  - dr_drill role - read the records, the journal and the fault files of earlier releases, and refuse files of a newer version.
  - dr_drill role - sign the record even if the metrics cannot be computed.
  - schedule_dr_drill playbook - remove the units of earlier releases, so that a rehearsal does not run twice.

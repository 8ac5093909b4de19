---
minor_changes:
  - dr_drill role - the record and the report name ``dr_drill_approver`` and ``dr_drill_participants``.
  - dr_drill role - the report judges the loss of data against ``vault_rpo``, and counts each quarter's restore tests. Retention keeps these numbers.
  - dr_drill role - the report, ``verify_drill_records`` and the metric ``custodes_drill_parts_not_drilled`` show the parts that a quarter lacks.

---
minor_changes:
  - Documentation - the reference describes every metric, including the three ``log_dead_letters_`` metrics,
    and has a table of earlier names. The README, the guides and the glossary explain the collection's terms.
  - assess_vault, assess_monitoring, assess_hosts - the texts of the verdicts, and the ``README.md`` of a recovery kit,
    have a clearer wording. The IDs, the verdicts and the names of the JSON fields are unchanged.

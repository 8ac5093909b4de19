---
minor_changes:
  - Documentation - the reference describes every metric, including the three ``log_dead_letters_`` metrics,
    and has a table of earlier names. The README, the guides and the glossary explain the collection's terms.

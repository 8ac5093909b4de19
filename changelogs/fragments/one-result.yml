---
bugfixes:
  - >-
    The screen, the page and the Markdown file of a recovery show the same verdict, warnings and next steps. The page was green after a restore across a rekey.
    ``required_actions`` in the record now also says to point the clients to the new nodes and to renew their certificates, and ``next_steps`` has each step with its command.
minor_changes:
  - >-
    The plan of a recovery says how many key shares to bring, and has no caution about leases if none is about to expire.
    The proof, the review of a lost window and the comparison of secrets have the layout of the other results.

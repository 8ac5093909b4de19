---
bugfixes:
  - >-
    The screen, the page and the Markdown file of a recovery show the same verdict, warnings and next steps. The page was green after a restore across a rekey.
    ``required_actions`` in the record now also says to point the clients to the new nodes and to renew their certificates, and ``next_steps`` has each step with its command.
  - >-
    After a restore of a snapshot from before a rekey, the result and the record warn that the earlier key shares apply again, also on empty nodes.
    A failed recovery shows its headline and its next steps on the screen, and its page and record say how to unlock the nodes.
  - >-
    ``recover_vault_secrets`` adds its result and its next steps to ``comparison.html``, prints ``bao`` commands for OpenBao,
    and names ``vault_secrets_confirm_grants`` if it has skipped an object. The same next step for many objects is one step.
minor_changes:
  - >-
    The plan of a recovery says how many key shares to bring, and neither it nor the record has a risk about leases if none is about to expire.
    The proof, the review of a lost window and the comparison of secrets have the layout of the other results.

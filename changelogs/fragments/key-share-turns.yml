---
minor_changes:
  - Recovery - ``recover_vault`` and ``recover_vault_quorum`` ask again until they have enough key shares, so the holders can take turns.
  - Recovery - the summary does not advise ``review_lost_window`` if the snapshot has no audit device. ``assess_vault`` reports such a cluster.
  - Backups - with a Shamir seal, ``vault_protect_prove_again`` makes ``protect_vault`` repeat the proof.

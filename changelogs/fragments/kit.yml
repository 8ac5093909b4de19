---
minor_changes:
  - protect_vault - leaves a note in each store that gets no more backups, or warns that it cannot. The plan of a recovery from that store begins with the note.
  - recovery kit - the playbooks that read the store warn if a newer kit exists, and name the differences. On a terminal, a recovery asks before it continues.
  - recovery kit - remembers its former stores, and warns if a takeover with an older copy has moved the backups back.
  - assess_vault - the finding ``backups_moved`` names the new store. Findings about backups that do not run come first.
bugfixes:
  - recovery kit - a playbook that needs the cluster's address says what to do if the inventory has no ``vault_api_addr``.
  - recover_vault - a takeover with an old kit warns if that kit's settings turn the archive of the Raft log off.
  - protect_vault - also asks you to replace the copies of the kit after a change of ``vault_rpo`` or of the agents' settings, which a takeover installs.
  - recovery kit - in a world-writable directory, such as on a stick, each playbook shows the command that makes a usable copy.

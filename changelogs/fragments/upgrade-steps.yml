---
breaking_changes:
  - >-
    Recovery: ``rebuild_vault`` leaves the stanza ``initialize`` out of the rebuilt servers, because it would create a new cluster in place of the
    recovered one. A cluster with data ignores that stanza, so you need to do nothing.
  - >-
    Recovery: ``rebuild_vault`` refuses a mix of blank hosts and hosts with another server. List only blank hosts in the group ``vault``.
  - >-
    Recovery: ``rebuild_vault`` leaves the stanza ``ha_storage`` out of the rebuilt servers. If you need it, run ``deploy_vault`` after the rebuild.

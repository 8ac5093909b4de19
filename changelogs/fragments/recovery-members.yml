---
breaking_changes:
  - >-
    Recovery: ``rto_met`` in the record is never ``true`` while the nodes have temporary certificates. It is ``null``, or ``false`` once the objective has passed.
    A rehearsal that must meet the objective needs ``vault_server_tls_cert``. To judge only the time until the secrets were readable, compare ``rto_seconds``.
  - >-
    Recovery: with the kit's own inventory, ``recover-vault.yml`` stops if no node and no SSH server answers within 3 seconds, and names the command for new hosts.
    If the way to your hosts is slower, add ``-T 30``.
minor_changes:
  - >-
    Recovery: ``install_vault_certificates`` takes key shares if you have no token that may sign. If the server refuses them, it shows the login that works
    despite the temporary CA.
  - >-
    Recovery: the next steps after a recovery onto blank hosts, or after the replacement of a node, name the log shipper and the scanner that the new hosts lack.
bugfixes:
  - >-
    Recovery: ``recover_vault_quorum`` repairs the Raft member list if the nodes return with new addresses or a new ``node_id``, and elect no leader.
    It reported that the quorum was not lost. A surviving node, and the node that a failover promotes, are stored with their present address.
  - >-
    Recovery: a restore onto a cluster with another key threshold restarts the nodes, and unseals them. It failed, and blamed the right key shares.
  - >-
    Recovery: a rebuilt server starts only after fapolicyd has loaded the trust of its programs. It also trusts a saved CA that the system's update command
    leaves out.

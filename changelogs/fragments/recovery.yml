---
major_changes:
  - >-
    Intrusions: ``diff_vault_snapshots`` with ``vault_diff_intrusion`` lists the added access and the unchanged secrets, with their commands, and
    fails until none is left. ``vault_diff_stolen_keys`` covers stolen key shares, and ``vault_diff_close`` with ``vault_diff_reason`` closes a
    harmless row.
  - >-
    Recovery: the playbook ``recover_vault`` writes the snapshot into the data directories of empty nodes in the inventory, and starts the servers on
    it. It needs no temporary cluster for that. Pods, a cluster that has data and untested server versions still use the server's restore API. To use
    that API everywhere, set ``vault_recovery_method=api``.
minor_changes:
  - >-
    Recovery: a takeover writes ``authenticated_since`` into a kit that lacks it.
  - >-
    Recovery: the plan, ``snapshot.vouched_by`` in the record and the result of ``vault_snapshot_fetch`` say what vouches for the chosen state.
    ``list_vault_snapshots`` shows which snapshots are authentic, and ``vault_snapshot_fetch`` returns ``unauthentic``.
  - >-
    Recovery: ``install_vault_certificates`` takes key shares if you have no token that may sign. If the server refuses them, it shows the login that
    works despite the temporary CA.
  - >-
    Recovery: the next steps after a recovery onto blank hosts, or after the replacement of a node, name the log shipper and the scanner that the new
    hosts lack.
  - >-
    Recovery: on a terminal, a recovery asks about a cluster with data, a snapshot of the other product, and a running source cluster. Without one, it
    prints the value of ``vault_recovery_confirm``, ``vault_recovery_allow_other_product`` or ``vault_recovery_origin_isolated`` that accepts the
    risk.
  - >-
    Single secrets: entities, groups, OIDC objects, password policies and the default issuer return. ``*`` names what cannot return.
breaking_changes:
  - >-
    Recovery: ``rebuild_vault`` stops at a configuration snapshot that it cannot authenticate, which includes those of earlier releases, and shows its
    units and programs. Take a new one and give the run the ``log_key``, or accept the risk that it prints. For the files of other programs, use
    ``configuration_snapshot_fetch``.
  - >-
    Recovery: a success removes the folder ``downloads`` and the keys of all its temporary clusters, and ``rebuild_vault`` removes the decrypted
    configuration. The file in the record's ``snapshot.path`` is therefore missing if it was a download. To keep that snapshot, fetch it with
    ``vault_snapshot_fetch``.
  - >-
    Single secrets: a snapshot that must be authentic, but is not, is their source only if ``vault_secrets_snapshot`` names it.
  - >-
    Recovery: with a ``log_key``, ``latest`` skips a snapshot that is not authentic if an earlier one is, and a recovery without a terminal stops.
    Give the key to each job that writes manifests into the store. Otherwise, name the snapshot, or accept the risk ``older_state:NAME`` or
    ``unauthentic_snapshot:NAME`` that the run prints.
  - >-
    Comparison: if key shares open the snapshots, ``vault_diff_depth=objects`` starts no server, and also lists identities and hidden fields. Its
    ``kind`` and its field names are then those of the stored entries, so select the rows of ``vault_diff_json`` by ``path`` and ``status``.
  - >-
    Recovery: if the kit's key only reads, a takeover without a terminal needs the agents' key in ``vault_store_credentials``. A takeover tests that
    key before the first change, and does not give the agents a key that cannot write.
  - >-
    Single secrets: without a terminal, ``recover_vault_secrets`` stops if an object may grant access: list the wanted ones in
    ``vault_secrets_confirm_grants``, or set it to ``[]``. For a snapshot of a copy with another name, set ``vault_secrets_allow_other_cluster``.
  - >-
    Single secrets: ``recover_vault_secrets`` fails, also in check mode, if a path is not found, needs another run, or cannot be restored. The
    playbook still restores the other objects. Remove such paths from ``vault_secrets_paths``.
  - >-
    Lost window: ``review_lost_window`` fails if it cannot read a source or a part of the cluster, or if only you can repeat a withdrawal. Without
    ``vault_lost_window_until``, it also fails while withdrawn access is valid again, so do not let a script's repair depend on that exit code. The
    repair stops if an excluded actor matches no change: correct ``vault_lost_window_exclude_actors``.
  - >-
    Recovery: ``recover_vault_quorum`` stops at a risk if a reachable lost node has newer data than every survivor. It discarded these writes. Start
    that node instead. To recover without its writes, add ``-e custodes_accept_risks=newer_data:HOST``.
  - >-
    Recovery: ``rto_met`` in the record is never ``true`` while the nodes have temporary certificates. It is ``null``, or ``false`` once the objective
    has passed. A rehearsal that must meet the objective needs ``vault_server_tls_cert``. To judge only the time until the secrets were readable,
    compare ``rto_seconds``.
  - >-
    Recovery: with the kit's own inventory, ``recover-vault.yml`` stops if no node and no SSH server answers within 3 seconds, and names the command
    for new hosts. If the way to your hosts is slower, add ``-T 30``.
  - >-
    Recovery: without a terminal, a recovery or a failover stops if the store has a newer flagged state, a mass deletion, or a newer state whose
    ``log_key`` or age key the run lacks. It also stops if it may restore older data because of a damaged snapshot, a damaged log or an unreachable
    store. Give that key, name the snapshot or the time in ``vault_recovery_snapshot``, or accept the risk ``older_state:NAME`` that the run prints.
  - >-
    Recovery: without a terminal, every recovery, a failover and a replacement stop at an old kit and at moved backups. Use the newest kit, or add
    ``old_kit`` or ``moved_backups`` to ``custodes_accept_risks``.
  - >-
    Recovery: leases of unknown expiry in a snapshot that is older than five minutes are the risk ``leases``. Key shares that ``replace_vault_node``
    cannot test are the risk ``key_shares``. Add these names to ``custodes_accept_risks``.
  - >-
    Recovery: a recovery, a quorum recovery, a failover and a replacement fail after their work if a part does not work or could not be checked, such
    as an audit device, a plugin, a database connection, a static role, a namespace or a voter. A repeated recovery then fails, too. To tell that from
    a failed restore, test for ``status: recovered`` in the record, and read its ``remarks``. Give your own login the policy in
    ``roles/vault_recovery/README.md``. With namespaces or databases, run ``protect_vault`` again, so that the kit's login may check them.
  - >-
    Recovery: ``--check`` no longer fails for a cluster with data only because ``vault_recovery_confirm`` is missing. To detect such a cluster, use
    ``vault_health_info``.
  - >-
    Recovery: in ``passed_over``, a snapshot whose age key is missing has the reason ``encrypted`` in place of ``damaged``. Test for both values.
  - >-
    Recovery: in ``next_steps`` of the record, a step that only the operator can take has the kind ``handover`` in place of ``repair``. Read
    ``required_actions`` for both kinds. Read ``remarks`` in place of ``variable_warnings``.
  - >-
    Single secrets: ``vault_secrets_confirm`` must have the number of all restorable objects, with keys, mounts and
    settings. A ``*`` and a deleted auth method also select identities. A smaller number stops the run, which prints the right value. To restore fewer
    objects, select fewer paths.
  - >-
    Recovery: in ``recover_vault``, a second run within 24 hours reads the canaries before it reports that there is nothing to do. It fails with an
    open point if it cannot read them. Give that run the canaries, and the login or the key shares, of the first one.
  - >-
    Single secrets: settings and roles are compared by their stored entries. Give the token ``read`` on ``sys/storage/raft/snapshot``, and the run the
    key shares. Otherwise, a hidden secret is ``unknown``, and a write to its object is a risk. If a hidden secret differs, list the object in
    ``vault_secrets_old_secrets`` or ``vault_secrets_live_secrets``.
  - >-
    Single secrets: what a client needs and has not returned fails the run, such as the secret IDs of a deleted AppRole.
  - >-
    Recovery: a restore through the API no longer stops the other empty nodes. It restores on all nodes, and then restarts them. Leave
    ``vault_recovery_method`` at ``auto``, and give the hosts room for the snapshot in ``/var/tmp``, so that the playbook writes their data
    directories.
  - >-
    Recovery: step 3 is named ``Prepare the nodes``. The record of written nodes has ``Write the data directories`` in place of the steps ``Initialize
    a temporary cluster`` and ``Restore the snapshot``. Test for ``status`` in place of the name of a step.
  - >-
    Recovery: the journal has format 3. This release resumes the journals of earlier ones, but they cannot resume its journal. Finish a recovery with
    the release that last ran it, or with a newer one.
removed_features:
  - >-
    Single secrets: the internal modules ``vault_escrow_snapshot``, ``vault_secrets_compare``, ``vault_secrets_restore``,
    ``vault_snapshot_diff_info``, ``vault_lost_window_review``, ``vault_lost_window_repair`` and ``vault_recovery_login`` are removed, with the
    filters ``comparison_page`` and ``lost_window_page``. Run the playbook ``escrow_vault_snapshot``, ``recover_vault_secrets``,
    ``diff_vault_snapshots``, ``review_lost_window`` or ``recover_vault_login``.
  - >-
    Recovery: the internal modules for a recovery with your own tasks are removed. These are ``vault_recovery_identity_info``,
    ``vault_recovery_lock``, ``vault_recovery_marker``, ``vault_recovery_node_check``, ``vault_recovery_postcheck``, ``vault_recovery_preflight``,
    ``vault_recovery_record``, ``vault_recovery_risk_info``, ``vault_origin_info`` and ``vault_server_log_info``. Run the playbook ``recover_vault``,
    which also resumes their journal.
  - >-
    Recovery: the internal modules for a quorum recovery with your own tasks are removed. These are ``vault_quorum_preflight``,
    ``vault_raft_data_absent``, ``vault_raft_data_backup``, ``vault_raft_peers_info``, ``vault_raft_peers_json``, ``vault_raft_promote``,
    ``vault_pods_lock`` and ``vault_pods_peers_json``. Run the playbook ``recover_vault_quorum``.
  - >-
    Recovery: the module ``vault_token_revoke`` is removed. Send a request to ``auth/token/revoke-self``, as the example of ``vault_generate_root``
    does.
  - >-
    Recovery: the module ``disk_space_info`` is removed. Use the fact ``ansible_facts.mounts``.
  - >-
    Recovery: in ``vault_raft_restore``, the option ``lock`` is removed, because only ``vault_recovery_record`` returned its value. Leave it out.
  - >-
    Recovery: ``vault_recovery_objective`` and ``vault_recovery_redundant_timeout`` are removed. Set ``vault_recovery_rto`` and
    ``vault_recovery_redundancy_timeout``.
  - >-
    Recovery: in ``recover_vault``, the details of the steps in a new record no longer have the keys ``index``, ``kept`` and ``not_used``. Read
    ``raft_index``, ``backup`` and ``skipped_snapshots``.
security_fixes:
  - >-
    Lost window: the window ends at the restore, not at the first run of the recovery. After a rollback of a running cluster, access that was
    withdrawn in between stayed valid. If you have rolled back a cluster, run ``review_lost_window`` again with its record.
bugfixes:
  - >-
    Recovery: an escrow snapshot with later writes from the second of the restored state was missing from ``passed_over``, and a recovery without the
    seal key did not choose it. Each item of ``passed_over`` now has the Raft ``index``.
  - >-
    Recovery: in ``recover_vault``, empty inventory nodes with the same ``node_id``, or with a leftover ``raft/peers.json``, are refused before any
    change. They could not join, or could form a second cluster.
  - >-
    Recovery: when a recovery or a failover sets a node's data aside, it moves or copies only ``vault.db``, ``raft/`` and ``node-id``. It also moved
    certificates and plugins out of the data directory, so that the server did not start.
  - >-
    Recovery: a resumed ``recover_vault_quorum`` no longer takes a survivor's cluster port for that of a lost node with the same IP address. Its plan
    no longer asks for one key share if the threshold is unknown.
  - >-
    Recovery: in ``recover_vault``, if no manifest lists the snapshot's audit devices, the inventory hosts check them after the restore. A node that
    cannot log, and therefore cannot take over from the leader, is an open point.
  - >-
    Recovery: ``recover_vault_quorum`` repairs the Raft member list if the nodes return with new addresses or a new ``node_id``, and elect no leader.
    It reported that the quorum was not lost. A surviving node, and the node that a failover promotes, are stored with their present address.
  - >-
    Recovery: a restore onto a cluster with another key threshold restarts the nodes, and unseals them. It failed, and blamed the right key shares.
  - >-
    Recovery: a rebuilt server starts only after fapolicyd has loaded the trust of its programs. It also trusts a saved CA that the system's update
    command leaves out.
  - >-
    Recovery: the check for a running source cluster asks every member that the snapshot lists. It passed if only the node that took the snapshot was
    down. If the address of a member is unknown, the result is ``not checked``.
  - >-
    Recovery: with a snapshot that has no manifest, the playbook stops before the restore if a cluster runs at the address of a member of the
    snapshot. It noticed a running source cluster only after the restore.
  - >-
    Recovery: with ``vault_recovery_store``, the default of ``vault_recovery_snapshot`` is ``latest``, as with ``vault_store``.
  - >-
    Recovery: the checks after a restore include the mounts and the database connections of child namespaces.
  - >-
    Single secrets: a restore keeps a live secret that no read returns, such as a rotated bind password, and no longer writes a masked URL. A deleted
    LDAP or GCP engine gets its credential back, and the aliases of an AWS role follow its new ID.

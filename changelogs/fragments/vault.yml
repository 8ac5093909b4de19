---
minor_changes:
  - >-
    Vault: deploy_vault - logrotate rotates ``vault_server_audit_file`` daily, and deletes the files beyond the newest 90. The role adds nothing if your own
    configuration of logrotate covers the file, and warns if logrotate is not installed.
  - >-
    Vault: assess_vault, protect_vault - the finding ``audit_log_not_shipped`` reports an audit file that stays on a node.
  - >-
    Vault: review_lost_window - without ``vault_lost_window_sources``, the review reads the log backends of the Vault nodes. ``protect_vault`` keeps them in
    the recovery kit, with their logins encrypted. In a source's ``match``, a field can have a list of patterns.
  - >-
    Vault: recover_vault_secrets - compare and restore the settings and roles of every engine and auth method by the mount's own description, with the
    secrets that no read returns. A deleted database mount or auth method comes back, with the passwords of its users and the aliases of its entities. The
    result names the stored entries that do not return, and each object that cannot return.
  - >-
    Vault: recover_vault_secrets - without a snapshot or a time, find the last state that has a deleted object, and say when it vanished.
    ``vault_secrets_paths`` accepts commas between paths.
  - >-
    Vault: The plan of a recovery says how many key shares to bring, and neither it nor the record has a risk about leases if none is about to expire. The
    proof, the review of a lost window and the comparison of secrets have the layout of the other results.
  - >-
    Vault: prove_vault, the search for a secret in the backups, and secret_prompt with ``key_threshold`` ask again after a cut or mistyped key share, as a
    recovery does. The other key holders need not type again.
security_fixes:
  - >-
    Vault: Key shares no longer reach Ansible's temporary module file, which stays after a kill. Without pipelining, this affected
    ``recover_vault_secrets``, ``diff_vault_snapshots``, ``escrow_vault_snapshot``, the role ``vault_server``, and your own tasks with the option
    ``key_shares``. If such a run was killed, delete ``~/.ansible/tmp`` on the controller and on the host that ran the task.
  - >-
    Vault: recover_vault_secrets - an issuer returns with the revocations of all issuers that have its key and subject. If you have restored a renewed or
    cross-signed CA without its twin, revoked certificates may be valid again. Run the restore again with the same snapshot.
bugfixes:
  - >-
    Vault: recover_vault_secrets - a revoked or disabled issuer, a moved mount and an AppRole with another role ID no longer count as ``same``.
  - >-
    Vault: recover_vault_secrets - a role in an auth method that was enabled again returns with the method's configuration and aliases. No login worked.
  - >-
    Vault: recover_vault_secrets - restore the settings of a PKI mount without ``aia_path``, and the metadata in a KV mount of OpenBao with
    ``metadata_cas_required``.
  - >-
    Vault: A time selects the last snapshot before it even if that one is flagged, unless its Raft index has decreased. ``vault_secrets_to`` and
    ``recover_vault`` used an older state.
  - >-
    Vault: recover_vault_secrets - restore RSA transit keys, and issuers with a ``manual_chain`` or a revoked intermediate. A recreated HMAC key and a
    soft-deleted key no longer count as ``same``. The time for revocations grows with their number, and not with its square.
  - >-
    Vault: The screen, the page and the Markdown file of a recovery show the same verdict, warnings and next steps. The page was green after a restore
    across a rekey. ``required_actions`` in the record now also says to point the clients to the new nodes and to renew their certificates, and
    ``next_steps`` has each step with its command.
  - >-
    Vault: After a restore of a snapshot from before a rekey, the result and the record warn that the earlier key shares apply again, also on empty nodes. A
    failed recovery shows its headline and its next steps on the screen, and its page and record say how to unlock the nodes.
  - >-
    Vault: ``recover_vault_secrets`` adds its result and its next steps to ``comparison.html``, prints ``bao`` commands for OpenBao, and names
    ``vault_secrets_confirm_grants`` if it has skipped an object. The same next step for many objects is one step.
  - >-
    Vault: In a kit, a controller that has only the other product's program, such as ``vault`` for an OpenBao cluster, uses the sandbox of a host. The proof,
    the drill and the recovery of secrets failed there.
  - >-
    Vault: A backup in the same second as the previous one waits for the next second. It was dated ahead instead, so a recovery promised writes that the
    snapshot lacked.

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The catalog: each kind of risk, with its harm and its remedy. `make format` writes docs/reference/risks.md."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple


class Rule(Enum):
    """The acceptance of a kind.

    Attributes:
        EXACT: only the whole name of a risk accepts it, with its object.
        STANDING: a lasting decision. The kind's name alone also accepts it, for every object.
        PURPOSE: like EXACT, for the harm that the operator has ordered. A plan and a result do not repeat it.
        REFUSED: the job is known to fail, so nothing accepts it.
    """

    EXACT = auto()
    STANDING = auto()
    PURPOSE = auto()
    REFUSED = auto()


class Kind(NamedTuple):
    """One harm.

    Attributes:
        name: the start of a risk's name. With a `subject`, a colon and the object follow: ``replace_cluster:prod``.
        remedy: the way to remove the harm. A risk without a fix of its own shows it.
        subject: the placeholder for the object. Without it, the object is the cluster or the host of the run.
        variable: a documented variable that also accepts the risk, if it has the object or else ``true``.
        switch: a documented variable whose value ``true`` accepts the risk for every object. No run advises it.
    """

    name: str
    harm: str
    remedy: str = ""
    subject: str = ""
    rule: Rule = Rule.EXACT
    variable: str = ""
    switch: str = ""


BY_JOB = {
    "Every job": (
        Kind(
            "ignored",
            "A variable is misspelled, or has no effect in this playbook.",
            "Correct or remove the variable.",
            subject="VARIABLE",
        ),
        Kind(
            "misread_inventory",
            "Ansible reads an inventory file differently from what it seems to say.",
            "Correct the file.",
        ),
        Kind(
            "cut_value",
            "Ansible has cut a value of -e at a blank.",
            "Put a second pair of quotes around it, as in -e \"NAME='two words'\".",
            rule=Rule.REFUSED,
        ),
        Kind(
            "key_shares_on_disk",
            "Ansible may write the key shares to a temporary file.",
            "Run the task on the controller without become.",
        ),
        Kind(
            "old_kit",
            "The recovery kit has a newer content, which this copy cannot get.",
            "Use a newer copy if you can get one. If the cluster runs, protect_vault writes one.",
            subject="REVISION",
        ),
        Kind(
            "new_collection",
            "The kit's newest content replaces the code that the controller runs.",
            "Check that your team has run protect_vault with another release.",
            subject="CHECKSUM",
        ),
        Kind(
            "moved_backups",
            "The backups have moved to a store that the run does not read.",
            "Use the newest kit, or set vault_store.",
            subject="STORE",
        ),
    ),
    "Backups": (
        Kind(
            "new_kit",
            "The copies of the cluster's existing recovery kit get no further update, and their logins end.",
            "Run this with that kit's password, or with a copy of it in vault_kit_directory.",
            subject="KIT",
        ),
        Kind(
            "unlocked_store",
            "An intruder on a node can delete the snapshots in every store.",
            "Use a bucket with Object Lock.",
        ),
        Kind(
            "writing_kit_key",
            "A thief with the kit and its password can delete snapshots.",
            "Give the kit a key that only reads.",
        ),
        Kind(
            "expiring_key",
            "The key of a store is a temporary token.",
            "Use a key that does not expire, or give the nodes a role.",
        ),
        Kind(
            "bucket_at_risk",
            "The rules of a bucket lose snapshots, or let it grow without a limit.",
            "Apply the rules that the run names.",
        ),
        Kind(
            "chart_agent_deletes_snapshots",
            "The snapshot agent of OpenBao's chart deletes our snapshots.",
            "Set snapshotAgent.enabled=false in the Helm values, or give that agent a separate prefix.",
        ),
        Kind(
            "weaker_store",
            "The plan removes a store, or weakens its protection.",
            "If you did not mean that, repeat the earlier settings.",
            subject="CLUSTER",
            variable="vault_protect_confirm",
        ),
        Kind(
            "end_backups",
            "The cluster gets no more backups.",
            subject="CLUSTER",
            rule=Rule.PURPOSE,
            variable="vault_protect_confirm",
        ),
    ),
    "Recovery": (
        Kind(
            "replace_cluster",
            "The restore replaces all data of a running cluster.",
            subject="CLUSTER",
            rule=Rule.PURPOSE,
            variable="vault_recovery_confirm",
        ),
        Kind(
            "install_release",
            "The run installs a Helm release.",
            "Without a terminal, set vault_recovery_takeover to true, or to false for a rehearsal.",
            subject="CONTEXT",
            rule=Rule.PURPOSE,
        ),
        Kind(
            "other_context",
            "The kit's Kubernetes context is gone, and the current one may be any cluster.",
            "To choose a context, name it in vault_recovery_kubernetes.",
            subject="CONTEXT",
        ),
        Kind(
            "living_source",
            "The source cluster may still run. A copy revokes its leases.",
            "If the source cluster works, do not recover it. If it has lost its quorum, use recover_vault_quorum. "
            "Continue only if you want a copy, and have isolated the new nodes from the source cluster.",
            variable="vault_recovery_origin_isolated",
        ),
        Kind(
            "unseen_source",
            "A recovery in pods cannot see whether the source cluster runs. If it does, a copy revokes its leases.",
            "Make sure that the source cluster is down. For a rehearsal, isolate the pods from it and its databases.",
        ),
        Kind(
            "older_state",
            "A newer state exists, but is flagged. Its writes are lost.",
            "To restore the newer state, choose it on a terminal.",
            subject="SNAPSHOT",
        ),
        Kind(
            "skipped_unauthentic",
            "A newer snapshot is not authentic. Unless it is forged, its writes are lost.",
            "Find out who has stored it. If the key has changed, use the newest kit.",
            subject="SNAPSHOT",
        ),
        Kind(
            "skipped_encrypted",
            "The run has no key for a newer state. Its writes are lost.",
            "To restore the newer state, add its private age key to vault_recovery_age_identity.",
            subject="SNAPSHOT",
        ),
        Kind(
            "skipped_unreadable",
            "A damaged file or an unreachable store may have later writes.",
            "To restore more, repair that store, or add one with an intact copy to vault_recovery_other_stores.",
            subject="SNAPSHOT",
        ),
        Kind(
            "unauthentic_snapshot",
            "A writer of the store can have forged the snapshot.",
            "If the key has changed, use the newest kit. Otherwise, find out who has written to the store.",
            subject="SNAPSHOT",
        ),
        Kind(
            "possible_copy",
            "The snapshot may be from a copy of the cluster.",
            "If it is not from production, name the right snapshot in vault_recovery_snapshot.",
            subject="SNAPSHOT",
        ),
        Kind(
            "unauthentic_configuration",
            "The run installs a configuration as root that can be forged.",
            "If you have the kit, run this there. Otherwise, check what configuration_snapshot_fetch unpacks.",
            subject="SHA256",
        ),
        Kind(
            "older_configuration",
            "A newer configuration snapshot is not authentic.",
            "Check it, and name it in configuration_snapshot.",
            subject="SNAPSHOT",
        ),
        Kind(
            "other_product",
            "Vault and OpenBao store their data differently.",
            "Install the product of the snapshot.",
            variable="vault_recovery_allow_other_product",
        ),
        Kind(
            "addresses",
            "Two addresses may lead to one node, or one to several.",
            "Give each node an address of its own.",
        ),
        Kind(
            "leases",
            "The restored cluster revokes leases whose credentials are still in use.",
            "To keep the credentials valid, list their roles in vault_recovery_drop_leases.",
            subject="MOUNT",
            rule=Rule.STANDING,
        ),
        Kind(
            "not_isolated",
            "The servers of a rehearsal can revoke leases and rotate passwords in production's databases.",
            "Install nftables and iproute2 on the new hosts. If the server runs as root, use your own firewall.",
        ),
        Kind("clock", "Leases and tokens expire at the wrong time.", "Synchronize the clocks.", subject="NODE"),
        Kind(
            "audit",
            "A node may have no audit device that works. As the leader, it rejects all requests.",
            "Repair the device.",
            subject="HOST",
        ),
        Kind(
            "dead_audit",
            "No audit device works on any node, so Vault rejects all requests.",
            "Repair at least one device.",
            rule=Rule.REFUSED,
        ),
        Kind(
            "audit_removal",
            "OpenBao removes each audit device that has no stanza.",
            "Copy the source cluster's audit stanzas to every node, and restart OpenBao.",
        ),
        Kind(
            "plugins",
            "A node lacks an official plugin, so it cannot become active.",
            "Install the plugin.",
            subject="HOST",
        ),
        Kind(
            "missing_plugin",
            "Every node lacks an official plugin, so none becomes active.",
            "Install the plugin.",
            rule=Rule.REFUSED,
        ),
        Kind(
            "seal_key",
            "A node cannot use the seal key, so it stays sealed.",
            "Give the node access to the key.",
            subject="HOST",
        ),
        Kind(
            "wrong_seal_key",
            "No node can use the seal key, so the cluster stays sealed.",
            "Give the nodes access to the key.",
            rule=Rule.REFUSED,
        ),
        Kind(
            "key_shares",
            "The key shares for a new node cannot be tested. With wrong ones, it stays sealed.",
            "Check that the shares are from the last rekey.",
        ),
        Kind(
            "wrong_key_shares",
            "The key shares do not unseal the data.",
            "Check each share for a typing error, and use the shares that were valid for this data.",
            rule=Rule.REFUSED,
        ),
        Kind(
            "newer_data",
            "A node that is declared lost has writes that the survivors lack.",
            "Start that node with its data.",
            subject="HOST",
        ),
        Kind(
            "replace_node",
            "The run removes peers permanently.",
            subject="PEERS",
            rule=Rule.PURPOSE,
            variable="vault_replace_confirm",
        ),
        Kind(
            "change_site",
            "Another site becomes active.",
            subject="site-SITE",
            rule=Rule.PURPOSE,
            variable="vault_failover_confirm",
        ),
        Kind(
            "open_fence",
            "The old site may use addresses that the fence does not block, as with NAT, and so reach the new site.",
            "Have the lost hosts switched off, or block their outgoing address on the new site.",
        ),
        Kind(
            "dead_mounts",
            "The new version lacks the plugin of a mount.",
            "To see all that would break, run prove-vault.yml with -e vault_binary=PATH in your recovery kit (the "
            "playbook prove_vault).",
            subject="VERSION",
            switch="vault_server_accept_dead_mounts",
        ),
        Kind(
            "unchecked_mounts",
            "The new version removes plugins, and the mounts cannot be listed.",
            "Log in, or set vault_server_auth to a login that can list the mounts.",
            subject="VERSION",
            switch="vault_server_accept_dead_mounts",
        ),
    ),
    "Single objects and the lost window": (
        Kind(
            "restore_objects",
            "The run writes objects to the live cluster. Without check-and-set, that can replace a client's write.",
            subject="COUNT CLUSTER",
            rule=Rule.PURPOSE,
            variable="vault_secrets_confirm",
        ),
        Kind(
            "restore_grant",
            "A restored object may grant access that was withdrawn on purpose.",
            subject="PATH",
            rule=Rule.PURPOSE,
            variable="vault_secrets_confirm_grants",
        ),
        Kind(
            "unknown_secret",
            "The write may erase a secret that was not compared.",
            "The notes of the comparison say what it needs.",
            subject="PATH",
        ),
        Kind(
            "other_cluster",
            "The snapshot is from another cluster.",
            "Check the address and the store.",
            variable="vault_secrets_allow_other_cluster",
        ),
        Kind(
            "withdraw_access",
            "The run withdraws access, which cannot be undone.",
            subject="COUNT CLUSTER",
            rule=Rule.PURPOSE,
            variable="vault_lost_window_confirm",
        ),
        Kind(
            "unmatched_actor",
            "The repair may repeat the withdrawals of a mistyped actor.",
            "Correct vault_lost_window_exclude_actors.",
            subject="ACTOR",
        ),
    ),
    "Certificates": (
        Kind(
            "open_users",
            "A user of the old root is not handled, and may fail.",
            "Handle it as the plan says, or add it to ca_rotation_leave_out.",
            subject="USER",
        ),
        Kind(
            "default_issuer_url",
            "Old certificates lose their CRL and their issuer, because their address follows the default issuer.",
            "Give each issuer its own addresses, and reissue the certificates, as docs/guides/pki.md describes.",
            subject="MOUNT/ISSUER",
        ),
        Kind(
            "shared_issuer_url",
            "The old and the new CA share an address outside of Vault, which can serve only one of them.",
            "Give each issuer its own addresses, as docs/guides/pki.md describes.",
            subject="MOUNT/ISSUER",
        ),
        Kind(
            "stale_clients",
            "A service is older than its roots, so new certificates can cut it off.",
            "Restart it, and run the playbook again.",
            subject="HOST:SERVICE",
        ),
        Kind(
            "unseen_intermediates",
            "An intermediate that the token cannot see may become invalid.",
            "Use a token that can read all PKI mounts, and import each issuer's full chain.",
        ),
        Kind(
            "unseen_logins",
            "A login that trusts only the old root refuses new certificates.",
            "Use a token that can read sys/auth, and list, read and update the roles of each auth method cert.",
        ),
    ),
    "Monitoring and drills": (
        Kind(
            "replace_alertmanager_config",
            "The routes and receivers of an existing file stop working.",
            "To keep them, put the content of the file into 'config' (alertmanager_routes_config).",
        ),
        Kind(
            "exposed_receiver_url",
            "Alertmanager shows the secret URL of a receiver.",
            "Upgrade to Alertmanager 0.28 or newer, or use url with token_secret.",
        ),
        Kind(
            "exposed_receiver_option",
            "Alertmanager's API shows a secret option.",
            "Use the option that ends in _file, if there is one.",
        ),
        Kind(
            "exposed_telegram_token",
            "Alertmanager logs a Telegram bot token.",
            "Upgrade to Alertmanager 0.35 or newer, or restrict access to the log.",
        ),
        Kind(
            "unknown_alert_senders",
            "Alertmanager rejects the alerts of a server without the login.",
            "Add that server to the group prometheus. Alertmanager then waits until the server has the login.",
        ),
        Kind(
            "clear_text_login",
            "The login of the monitoring crosses the network in clear text.",
            "Give the servers TLS.",
        ),
        Kind("test_page", "A test alert pages people.", rule=Rule.PURPOSE, variable="alert_delivery_confirm"),
        Kind(
            "drill",
            "The drill stops services.",
            "To run only the checks, without stopping a service, use dr_drill_mode=rehearsal.",
            subject="ENVIRONMENT",
            rule=Rule.PURPOSE,
            variable="dr_drill_confirm",
        ),
        Kind(
            "shared_alertmanager_login",
            "The hosts of a drill's fault get your password for Alertmanager, which stays valid afterward.",
            "Accept this for a login that can only read. For a server of deploy_monitoring, set no password.",
        ),
    ),
    "Logs": (
        Kind(
            "replace_fluent_bit",
            "The inputs and outputs of an existing Fluent Bit stop.",
            "To carry the pipeline over, add its inputs to fluent_bit_inputs, and its parsers, filters and outputs "
            "to fluent_bit_snippet. Its files are kept, and fluent_bit_state=absent gives the host its service back.",
        ),
        Kind(
            "stored_lines_deleted",
            "A lower limit deletes lines that are queued or archived.",
            "Wait for the backends, or keep the limit.",
            subject="OUTPUT",
        ),
        Kind(
            "unshipped_audit_log",
            "No input reads Vault's audit log, so it is lost with its node.",
            "Add the file to fluent_bit_inputs.",
            subject="PATH",
        ),
        Kind(
            "small_local_copy",
            "The local copy may lack the lines that a full queue drops.",
            "Free some space, or lower fluent_bit_queue_max_bytes.",
        ),
        Kind(
            "duplicate_lines",
            "An input loses its read positions, so lines arrive twice.",
            "To avoid it, keep the inputs as they are.",
        ),
        Kind(
            "misread_pattern",
            "A pattern matches fewer files than it seems to.",
            "Correct the pattern.",
            subject="PATTERN",
            rule=Rule.STANDING,
        ),
        Kind(
            "ignored_log_option",
            "An option or a proxy variable has no effect.",
            "Remove it.",
            subject="OPTION",
            rule=Rule.STANDING,
        ),
        Kind(
            "forged_origin",
            "A line can set the fields that name its origin.",
            "Set reserve_data to true.",
            subject="FILTER",
            rule=Rule.STANDING,
        ),
        Kind(
            "open_log_listener",
            "Anyone who reaches a port can forge lines, and fill the queues.",
            "Set cert_file, key_file and client_ca_file, and give each sender a certificate of that CA.",
            subject="PORT",
        ),
        Kind(
            "unverified_s3_copy",
            "Anyone on the network path can read or discard the S3 copy.",
            "Accept this only if you trust that path, such as a private network. Otherwise, remove fluent_bit_s3.",
        ),
        Kind(
            "copytruncate",
            "A rotation with copytruncate can lose lines.",
            "Use create instead, and make the program reopen its log file.",
            subject="PATTERN",
            rule=Rule.STANDING,
        ),
        Kind(
            "unreadable_rotation",
            "A rotation while Fluent Bit is down loses the unread lines.",
            "Add delaycompress to the rule.",
            subject="PATTERN",
            rule=Rule.STANDING,
        ),
    ),
}
KINDS = {kind.name: kind for kinds in BY_JOB.values() for kind in kinds}

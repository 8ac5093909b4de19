# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps of a restore through the API: initialize a temporary cluster or take a safety snapshot, then upload."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from pathlib import Path

from ....base.disk.files import check_unused, read_json, reserved_json
from ....base.errors import Code, CustodesError, RecoveryError, VaultApiError, VaultError, VaultPermissionError
from ....vault_api.client import VaultClient
from ....vault_api.login import generate_root
from ....vault_api.nodes import operator
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ...backup.download import SNAPSHOT_API, take_snapshot
from ...snapshot.passport import get_passport
from ..api_restore import upload
from ..api_restore.seal_check import check_seal
from ..api_restore.verified_upload import before_upload
from ..common.address_check import check_addresses
from ..engine.context import Context
from ..engine.journal import INIT_FILE, IS_TEMPORARY, check_lock
from ..report.record import SAFETY_STEP
from ..report.summary import BEGIN_RESTORE
from .marker import create_marker
from .plan import INITIALIZE, REPLACE
from .progress import NeedsRestart, Restart, RestoreRun

_UPLOAD_SECONDS, _RELOAD_SECONDS = 600.0, 300.0


def initialize(context: Context) -> None:
    """Create a cluster that can accept the snapshot. The restore invalidates its keys."""
    first, file, shamir = context.client(context.nodes[0]), context.directory / INIT_FILE, context.run.is_shamir
    # If a later run finds keys in the directory, this entry shows that they belong to this recovery.
    context.record("Begin to initialize", {"initializing": True})
    if not operator.is_initialized(first):
        # With a Shamir seal, the node keeps this threshold after the restore, so it must match the operator's shares.
        shares = max(len(context.settings.shares), 1) if shamir else 1
        check_unused(file)
        _create_cluster(context, first, shares)
        # Behind a proxy that ends TLS, the nodes differ only now.
        check_addresses(context, context.nodes[:1])
    elif context.run.action == INITIALIZE:
        context.record("The first node was already initialized", {"initializing": False})
        raise RecoveryError(
            f"Cannot initialize {context.nodes[0]}: the node was empty during the preflight, but now belongs to an "
            "initialized cluster. Either it joined a running cluster (retry_join in its configuration), or another run "
            "initialized it. Nothing was restored, and no data was changed. Find out which cluster the node belongs "
            "to. If that cluster works, it needs no recovery. Otherwise isolate the node from that cluster, stop "
            "Vault, wipe the node's data directory, start Vault, and run the playbook again."
        )
    keys = read_json(file)
    # Only the first node is unsealed. Any other node could miss the key change of the restore.
    if shamir:
        operator.unseal(first, keys["unseal_keys_b64"])
    # In a resumed run, any node that has joined may be the leader.
    members = [node.url for node in read_cluster(context.pollers(context.running)).nodes if node.initialized]
    urls = context.nodes[:1] if shamir or context.run.action == INITIALIZE else members or context.nodes[:1]
    cluster = wait_for(context.pollers(urls, keys["root_token"]), "serving", context.settings.wait_timeout, 0.1)
    cluster_id = next((node.cluster_id for node in cluster.nodes if node.http_status == 200), None)
    if cluster.peers is None or not cluster_id:
        raise RecoveryError(
            f"Cannot restore: {context.nodes[0]} rejects the root token in {file}, so the node is not in the cluster "
            f"that this recovery initialized. Its cluster ID is {cluster_id or 'not reported'}. Nothing was restored, "
            "and no data was changed. Find out how the node joined that cluster before you run the playbook again."
        )
    if not context.settings.login:
        node = cluster.nodes[0].to_dict()
        if refused := generate_root.refusal_reason([node], generate_root.is_allowed(first), enabled=True):
            raise RecoveryError(
                f"Cannot generate a root token: {refused} Nothing was restored: the nodes have an empty temporary "
                "cluster."
            )
    names = context.clean([cluster_id, cluster.nodes[0].cluster_name])
    context.record(
        "Initialize a temporary cluster",
        {"init_shares": None, "temporary_cluster_id": names[0], "temporary_cluster_name": names[1]},
    )


def _create_cluster(context: Context, first: VaultClient, shares: int) -> None:
    """Initialize the first node. Until the keys are saved, the journal shows that this recovery owns the data."""
    was_interrupted = bool(context.state.get("init_shares"))
    with reserved_json(context.directory / INIT_FILE) as save:
        context.save({"init_shares": shares})
        try:
            save({**operator.initialize(first, shares, shares), IS_TEMPORARY: True})
        except VaultApiError as error:
            if was_interrupted:
                raise RecoveryError(
                    f"{error} A previous run was interrupted while it initialized this node, and the playbook cannot "
                    "empty the node. Stop Vault on it, move its data aside, and start Vault."
                ) from error
            # The node has refused the request, so its data may have another source.
            context.save({"init_shares": None})
            raise
    # If ansible-playbook was killed meanwhile, the file may now have the keys of the next run.
    check_lock(context.run.lock)


def take_safety_snapshot(context: Context) -> None:
    """Save the cluster that is replaced. It may have accepted writes since the last run, so each run takes its own."""
    state = context.state
    with _token(context) as token:
        # A restore replaces all tokens. If the cluster rejects a token that was valid before, the restore has happened.
        if state.get("restore") == "begun" and read_cluster(context.pollers(context.nodes, token)).peers is None:
            raise RecoveryError(
                "Cannot restore: a previous run started a restore, and the cluster no longer accepts the token from "
                "that run. A restore replaces all tokens, so the snapshot is probably already restored. This run has "
                "changed nothing. Read a secret that exists only in the snapshot. If the secret exists, the recovery "
                f"is complete, and you can move journal.json in {context.directory} to another directory. Otherwise "
                "set a valid vault_recovery_target_token and run the playbook again. The safety snapshot of the "
                f"cluster is {state.get('safety_snapshot', 'not taken yet')}."
            )
        snapshot = take_snapshot(context.client(_get_leader(context), token), context.directory, _UPLOAD_SECONDS)
    generation = snapshot.info.passport["key_generation"]
    context.journal.get(RestoreRun).safety_key_generation = generation
    # If a previous run started a restore, the original data may exist only in the safety snapshot of that run.
    earlier = state.get("safety_snapshot") if state.get("restore") or state.get("keeps_safety_snapshot") else None
    context.record(
        SAFETY_STEP,
        {"safety_snapshot": earlier or str(snapshot.path), "keeps_safety_snapshot": bool(earlier)},
        safety_snapshot=str(snapshot.path),
        has_other_keys=generation != get_passport(state["chosen"])["key_generation"],
    )


def restore(context: Context) -> None:
    """Send the snapshot to the leader, and wait until the running nodes have loaded it."""
    state, timeout = context.state, context.settings.wait_timeout
    progress = context.journal.get(RestoreRun)
    chosen = state["chosen"]
    cluster_id = progress.plan.cluster_id if context.run.action == REPLACE else state["temporary_cluster_id"]
    # With a Shamir seal, the other nodes join when they are unsealed.
    urls = [_get_leader(context)] if context.run.is_shamir else context.running
    with _token(context) as token:
        leader, nodes = context.client(_get_leader(context), token), [context.client(url) for url in urls]
        peers = upload.gather_peers(leader, nodes, cluster_id, timeout)
        if not context.accepts("audit_removal"):
            with before_upload():
                upload.check_audit_stanzas([leader, *map(leader.for_node, urls)], Path(chosen["path"]))
        create_marker([leader.for_node(url) for url in urls], context.directory, time.time())
        if context.run.action == REPLACE and not context.settings.target_token:
            lookup = leader.request("GET", "auth/token/lookup-self").get("data") or {}
            progress.root_accessor = context.clean(str(lookup.get("accessor") or ""))
        generation = progress.safety_key_generation
        context.record(
            BEGIN_RESTORE,
            {
                "restore": "begun",
                "snapshot": chosen,
                "replaced_cluster_id": progress.plan.cluster_id,
                "restored_cluster_id": None,
                "restore_keeps_keys": generation is not None and generation == get_passport(chosen)["key_generation"],
                "written": [],
                "restarted": False,
            },
            **({"forced": True} if context.run.is_shamir else {}),
        )
        try:
            result, forced = _upload(context, leader, nodes, cluster_id)
        except CustodesError as error:
            # Without this entry, the next run would mistake a sealed node for a restored node.
            if error.fields.get("cluster_unchanged"):
                context.record("The restore did not start", {"restore": None, "snapshot": None})
            raise
        progress.has_sealed = result.sealed
        waited, problem = upload.wait_for_nodes(nodes, result, timeout + context.load_seconds)
        context.record(
            "Restore the snapshot",
            {"restore": "done", "restored_cluster_id": context.clean(result.cluster_id)},
            **{"peers": peers, **result.seconds, "nodes": waited, "leader": result.leader, "forced": forced},
        )
    if problem is not None and problem.cause is Code.MISSED_KEYS:
        progress.fault = NeedsRestart(Restart.MISSED_KEYS.name)


def _upload(
    context: Context, leader: VaultClient, nodes: Sequence[VaultClient], cluster_id: str | None
) -> tuple[upload.RestoreResult, bool]:
    """Return the result, and whether the server had to accept the snapshot without checking the sealed checksums.

    A Shamir seal always needs force, because the temporary cluster has other key shares. A cloud KMS needs it only if
    the server cannot decrypt the checksums. The node then stays sealed until it can use the snapshot's key.
    """
    chosen = context.state["chosen"]
    send = partial(
        upload.restore,
        leader,
        Path(chosen["path"]),
        upload_timeout=_UPLOAD_SECONDS,
        reload_timeout=_RELOAD_SECONDS + context.load_seconds,
        cluster_id=cluster_id,
        nodes=nodes,
        check=partial(check_lock, context.run.lock),
        sha256=chosen["sha256"],
    )
    replay = chosen.get("replay")

    def send_checked() -> tuple[upload.RestoreResult, bool]:
        if replay and replay["base_sha256"] != chosen["sha256"]:
            check_seal(leader, Path(replay["base_path"]), replay["base_sha256"], _UPLOAD_SECONDS)
            return send(force=True), False
        if context.settings.accept_unauthenticated_log and (chosen.get("manifest") or {}).get("replayed_to"):
            check_seal(leader, Path(chosen["path"]), chosen["sha256"], _UPLOAD_SECONDS, only_key=True)
            return send(force=True), True
        if dropped := chosen.get("dropped_leases"):
            check_seal(leader, Path(dropped["source_path"]), dropped["source_sha256"], _UPLOAD_SECONDS)
            return send(force=True), False
        return send(force=False), False

    if context.run.is_shamir:
        return send(force=True), True
    has_earlier_seal = replay is not None and replay["changes_seal"]
    # These seals have only their configured keys. A forced restore would leave the node sealed for ever.
    if context.run.seal_type in ("static", "transit") and not has_earlier_seal:
        return send_checked()
    reason = f"the token has no permission for {SNAPSHOT_API}"
    try:
        if _may_restore_unforced(leader):
            return send_checked()
    except VaultPermissionError:
        pass
    except VaultApiError as error:
        if error.cause is not Code.OTHER_SEAL_KEY:
            raise
        reason = error.errors[0]
    context.say(
        [context.hide(f"The server cannot check the snapshot with its seal, so the restore is forced: {reason}")]
    )
    # The forced restore can fail, too. The record must show it then.
    context.record("Force the restore", forced=True)
    return send(force=True), True


def _may_restore_unforced(leader: VaultClient) -> bool:
    """Return False if the token may only force a restore. Ask first, because a refused large upload has no answer."""
    with suppress(VaultError):
        granted = leader.request("POST", "sys/capabilities-self", json={"paths": [SNAPSHOT_API]}).get("capabilities")
        return not isinstance(granted, list) or "root" in granted or "update" in granted
    return True


def _token(context: Context) -> AbstractContextManager[str]:
    """Return a token for the cluster whose data is replaced."""
    settings = context.settings
    if context.run.action != REPLACE:
        context.tokens.append(read_json(context.directory / INIT_FILE)["root_token"])
        return nullcontext(context.tokens[-1])
    if settings.target_token:
        return nullcontext(settings.target_token)
    return context.root_token(settings.target_shares)


def _get_leader(context: Context) -> str:
    # The address that a node reports for its leader may belong to another cluster.
    return context.journal.get(RestoreRun).plan.leader or context.nodes[0]

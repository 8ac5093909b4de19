# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that prove a restore, and that note the faults which a restart or an empty data directory can repair."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import asdict

from ....base.disk.files import read_json
from ....base.errors import RecoveryError, VaultAuthError, VaultError, VaultMissedRestoreError, VaultUnreachableError
from ....report.model import Fix, OpenPoint
from ....vault_api.cli import format_command
from ....vault_api.mounts.canaries import Reads
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ....vault_api.nodes.join import HalfJoinedError
from ..common.canary_steps import Findings, read_everywhere, record_reads
from ..common.join_steps import join_nodes
from ..common.redundancy_steps import await_voters, record_redundancy
from ..engine.context import Context
from ..engine.journal import INIT_FILE
from ..report.record import REDUNDANCY_STEP
from .marker import check_marker
from .nodes import can_rejoin, can_restart, may_have_old_raft_keys
from .old_threshold import has_old_threshold
from .progress import HungNodes, LockedOutNodes, NeedsRestart, Restart, RestoreRun

RESTART_ACTION = (
    "Stop Vault on all nodes, and then start it on all nodes, unless you have done that since the restore. The "
    "playbook could not restart them. Until then, the cluster may reject a node that restarts alone or joins."
)


def join(context: Context) -> None:
    """Let the nodes join. If a later step can repair a node, note its fault instead of failing."""
    progress = context.journal.get(RestoreRun)
    if has_old_threshold(context):
        progress.fault = NeedsRestart(Restart.OLD_THRESHOLD.name)
        return
    hung: dict[str, str] = {}
    try:
        join_nodes(context, context.nodes, lambda url, error: hung.update({url: context.hide(error)}))
    except HalfJoinedError as error:
        if not can_rejoin(context.journal, error.urls):
            raise
        progress.fault = LockedOutNodes(error.urls)
    except VaultMissedRestoreError:
        if context.run.is_shamir:
            raise
        progress.fault = NeedsRestart(Restart.MISSED_KEYS.name)
    except VaultUnreachableError:
        if not can_rejoin(context.journal, list(hung)):
            raise
        progress.fault = HungNodes(hung)


def join_again(context: Context) -> None:
    """Let the nodes join after a restart. Note the nodes that were down during the restore, and are now locked out.

    Such a node has read the temporary cluster's ID from its own data, and has only that cluster's Raft keys.
    """
    try:
        join_nodes(context, context.nodes)
    except VaultMissedRestoreError:
        nodes = read_cluster(context.pollers(context.nodes)).nodes
        temporary_id = context.state.get("temporary_cluster_id")
        urls = [node.url for node in nodes if temporary_id and node.cluster_id == temporary_id]
        leaders = {node.url for node in nodes if node.http_status == 200}
        has_restored_leader = bool(leaders) and leaders.isdisjoint(urls)
        if not has_restored_leader or not can_rejoin(context.journal, urls):
            raise
        context.journal.get(RestoreRun).fault = LockedOutNodes(urls)


def join_emptied(context: Context) -> None:
    """Let the nodes join when no repair can follow."""
    join_nodes(context, context.nodes)


def read_canaries(context: Context) -> None:
    """Read every canary on every node. If a restart can repair a node, note that instead of failing."""
    progress = context.journal.get(RestoreRun)
    try:
        reads = _read(context)
    except VaultError as error:
        if isinstance(error, VaultAuthError) or not _has_missed_keys(context):
            raise
        progress.fault = NeedsRestart(Restart.MISSED_KEYS.name)
        return
    if not reads.readable and _has_missed_keys(context):
        progress.fault = NeedsRestart(Restart.MISSED_KEYS.name)
    elif reads.stale_nodes and progress.plan.standby_reads and can_restart(context.journal):
        progress.fault = NeedsRestart(Restart.STALE_NODE.name)
    else:
        record_reads(context, reads)


def read_again(context: Context) -> None:
    """Read the canaries when no repair can follow."""
    record_reads(context, _read(context))


def wait_redundant(context: Context) -> None:
    """Wait until the cluster tolerates the loss of a node. The secrets are readable, so a timeout is only noted."""
    voters, problem = await_voters(context, context.settings.redundancy_timeout)
    lacks_restart = bool(context.state.get("restore")) and may_have_old_raft_keys(context.journal)
    postcheck = context.state.get("postcheck")
    if lacks_restart and postcheck and not context.settings.is_drill:
        has_tried = bool(context.run.kubernetes) or len(context.run.hosts) >= len(context.nodes)
        if has_tried:
            postcheck["problems"].append(RESTART_ACTION)
        else:
            # Only the operator can restart a node that is not in the inventory.
            postcheck.setdefault("fixes", []).append(asdict(Fix(RESTART_ACTION)))
    if lacks_restart and not problem:
        # Autopilot cannot know whether a node would get back into the cluster.
        context.record(REDUNDANCY_STEP, {"redundant": None})
    else:
        record_redundancy(context, voters, problem)


def _has_missed_keys(context: Context) -> bool:
    """Return whether a node missed the restored keys. Its reads (OpenBao) or logins (Vault) then fail."""
    if context.run.is_shamir:
        return False
    try:
        wait_for(context.pollers(context.nodes), "serving", context.settings.wait_timeout)
    except VaultMissedRestoreError:
        return True
    return False


def _read(context: Context) -> Reads:
    # No node may still accept the root token of the temporary cluster.
    old_token = None
    with suppress(FileNotFoundError):
        if context.state.get("temporary_cluster_id"):
            old_token = read_json(context.directory / INIT_FILE).get("root_token")
    # If the restore has failed, a failed login or a missing canary is only a symptom.
    doubt = _check_marker(context)
    try:
        return read_everywhere(context, old_token)
    finally:
        doubt = doubt and _check_marker(context)
        context.journal.get(Findings).unchecked = [f"whether the restore replaced the data ({doubt})"] if doubt else []


def _check_marker(context: Context) -> str:
    """Return why the marker cannot be checked, or "". Raises RecoveryError if the restore has not replaced the data."""
    # A written node has never had other data.
    if not context.state.get("restore") or context.state.get("written"):
        return ""
    try:
        return check_marker(context.pollers(context.nodes), context.directory, time.time())
    except RecoveryError:
        context.record("The restore did not replace the data", {"restore": None, "snapshot": None})
        _revoke_restore_token(context)
        raise


def _revoke_restore_token(context: Context) -> None:
    """Revoke the root token that sent the snapshot. A failed restore keeps it, but seals the node at first."""
    if accessor := context.journal.get(RestoreRun).root_accessor:
        try:
            with context.root_token(context.settings.target_shares) as token:
                client = context.client(context.nodes[0], token)
                client.request("POST", "auth/token/revoke-accessor", json={"accessor": accessor})
        except VaultError as error:
            text = f"Cannot revoke a root token that this recovery generated ({error})."
            context.report(OpenPoint(text, Fix("Run:", format_command("token revoke -accessor", accessor))))

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which nodes a restore starts, restarts or empties. No function here has a side effect."""

from __future__ import annotations

from collections.abc import Sequence

from ....vault_api.nodes.cluster_name import is_generated
from ..engine.context import Cluster
from ..engine.facts import State
from ..engine.journal import Journal
from .plan import REPLACE
from .progress import Restart, RestoreRun


def awaits_pods(state: State) -> bool:
    """Return whether pods that start in order have yet to start, or to be checked."""
    return bool(state.get("absent_pods") or state.get("unchecked_pods"))


def nodes_to_start(journal: Journal, cluster: Cluster) -> list[str]:
    """Return the nodes of an interrupted recovery that have crashed, or that a killed run left stopped.

    Until the recovery changes a node, a node that it has never seen empty may have been stopped to protect its data.
    """
    if journal.run.check_mode:
        return []
    own = list(cluster)
    if not journal.may_have_changed_nodes():
        own = [url for url in own if url in journal.state.get("seen_empty", ())]
    down = [url for url in own if not cluster[url].up]
    reports = journal.get(RestoreRun).reports
    return [url for url in down if not reports[journal.run.hosts[url]].get("stop_problem")]


def may_be_hung(state: State, url: str) -> bool:
    """Return whether a node that does not respond is stopped before it is started.

    If the restored node dies while two nodes join it, they block each other. They have no data of their own.
    """
    written = state.get("written", [])
    return bool(written) and url not in written


def may_have_unused_data(journal: Journal) -> bool:
    """Return whether this recovery has begun to write data directories, and has not seen a leader since."""
    state = journal.state
    return bool(state.get("written")) and not state.get("restored_cluster_id") and not journal.run.check_mode


def can_set_aside(journal: Journal, urls: Sequence[str]) -> bool:
    """Return whether the playbook can empty these nodes."""
    known = journal.state.get("data_directories", {})
    return journal.get(RestoreRun).controls and all(url in known for url in urls)


def can_rejoin(journal: Journal, urls: Sequence[str]) -> bool:
    """Return whether this recovery began with empty nodes, and the playbook can empty these nodes again."""
    state = journal.state
    has_filled_nodes = bool(state.get("written") or state.get("temporary_cluster_id"))
    began_empty = has_filled_nodes and not state.get("replaced_cluster_id")
    return bool(urls) and began_empty and can_set_aside(journal, urls)


def can_restart(journal: Journal) -> bool:
    """Return whether the playbook can restart all nodes."""
    return journal.get(RestoreRun).controls or bool(journal.run.kubernetes)


def needs_restart(journal: Journal) -> bool:
    """Return whether the plan cannot succeed without a restart after the restore."""
    return journal.get(RestoreRun).plan.standby_reads


def may_have_old_raft_keys(journal: Journal) -> bool:
    """Return whether the restored nodes may still use the Raft TLS keys from before the restore.

    A running node ignores the snapshot's keyring if it has been rotated as often as the node's own (setTLSKeyring in
    physical/raft/streamlayer.go). A node that starts or joins later uses the snapshot's keyring, so the others reject
    it. The keyring is encrypted, so the recovery cannot compare the two. A node always loads it when it unseals.
    """
    if journal.state.get("restarted") or journal.get(RestoreRun).has_sealed:
        return False
    # A temporary cluster has other key shares than the snapshot, so the restore seals its only node.
    had_temporary_shares = journal.run.is_shamir and not journal.state.get("replaced_cluster_id")
    return not had_temporary_shares


def restart_reason(journal: Journal, is_drill: bool = False) -> Restart | None:
    """Return why all nodes must restart after the restore, or None."""
    state = journal.state
    progress = journal.get(RestoreRun)
    if state.get("restarted"):
        return None
    # A node with old mounts is detected later, unless a live cluster has gone back to a snapshot with the same mounts.
    if progress.plan.standby_reads and (can_restart(journal) or journal.run.action == REPLACE):
        return Restart.STANDBY_READS
    # The remaining reasons matter only for a cluster that stays.
    if is_drill:
        return None
    if may_have_old_raft_keys(journal) and can_restart(journal):
        return Restart.RAFT_KEYS
    if is_generated(state.get("temporary_cluster_name")) and progress.controls:
        return Restart.TEMPORARY_NAME
    return None

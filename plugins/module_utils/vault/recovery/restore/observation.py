# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe the nodes and the files of previous runs, plan the recovery, and prepare the directory for new nodes."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ....base.disk.files import explain, read_json, read_regular
from ....base.disk.paths import rename
from ....base.errors import Code, FileError, RecoveryError, VaultError
from ....base.text import escape_line
from ....base.times import parse_datetime
from ....base.untrusted import MAX_BYTES
from ....base.waiting import poll
from ....report.outcome import Outcome
from ....vault_api.client import VaultClient
from ....vault_api.login.generate_root import is_allowed
from ....vault_api.nodes.cluster import read_settled_cluster
from ....vault_api.nodes.health import CANNOT_DECRYPT, NodeHealth
from ....vault_api.nodes.operator import is_token_valid, unseal
from ....vault_api.products import name_product
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.passport import get_passport
from ..engine.facts import NEW_NODES
from ..engine.journal import ABANDONED_AFTER, INIT_FILE, Journal
from ..report.record import RECOVERED, RecoveryRecord, find_last_restore
from ..report.remarks import read_remarks
from .marker import check_marker
from .plan import Plan, plan
from .planning.action import INITIALIZE, NOTHING
from .planning.plan_inputs import PlanInputs
from .planning.plan_summary import describe_plan, describe_recovered
from .planning.requirements import find_storage_problems


@dataclass(frozen=True)
class _Leftovers:
    """The journal and the keys that previous runs have left in the recovery directory.

    Attributes:
        facts: content of the journal. Empty without a journal.
        restore: state of the restore, as in `Journal.restore`.
        init_file: path of the temporary cluster's keys. The file may not exist.
        owns_keys: whether this recovery created that file. Other keys belong to another cluster, which may be running.
        root_token: root token of the temporary cluster, if this recovery has saved one.
    """

    facts: Mapping[str, Any]
    restore: str | None
    init_file: Path
    owns_keys: bool
    root_token: str | None = field(repr=False)

    @property
    def lost_shares(self) -> int | None:
        """Number of key shares in a request that initialized the first node, if no run saved its answer."""
        return None if self.root_token else self.facts.get("init_shares")

    @property
    def may_need_unsealing(self) -> bool:
        """Whether a restore of the temporary cluster was interrupted, so that its node may be sealed."""
        return self.root_token is not None and self.restore == "begun"

    @property
    def has_interrupted_replacement(self) -> bool:
        """Whether an upload to a cluster that had data was interrupted."""
        return self.root_token is None and self.restore == "begun" and not self.facts.get("written")

    @property
    def has_started_cluster(self) -> bool:
        """Whether a previous run has initialized or restored a cluster, which may still be electing its leader."""
        return bool(self.root_token or self.restore or self.lost_shares)


def plan_recovery(
    clients: Sequence[VaultClient],
    directory: Path,
    journal: Journal | None,
    snapshot: ChosenSnapshot,
    confirm: str,
    free_bytes: Mapping[str, int],
    settle_timeout: float,
    writes: bool = True,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
    now: Callable[[], datetime] = lambda: datetime.now(timezone.utc),
    **options: Any,
) -> dict[str, Any]:
    """Return the plan of the recovery, as `Plan.to_dict`, with its summary.

    Args:
        clients: a client for each node, without a login.
        journal: the journal in `directory`, if it has one.
        free_bytes: free bytes for Vault's data by host, if known.
        settle_timeout: seconds to wait for a leader, if nodes are initialized and unsealed.
        options: other fields of `PlanInputs`.
        writes: False for check mode, which renames no file.

    Raises:
        RecoveryError: the recovery is refused. The message includes all reasons.
        VaultConfigError: an address or the CA file is invalid.
        FileError: a file of a previous run is damaged.
    """
    if not writes:
        journal = _ignore_if_abandoned(journal, now())
    leftovers = _read_leftovers(directory, journal)
    if writes and leftovers.may_need_unsealing:
        _try_temporary_keys(clients[0], leftovers.init_file)

    timeout = settle_timeout if leftovers.has_started_cluster else 0.0
    nodes = _wait_for_leader(clients, timeout, sleep, monotonic)
    last_record = _find_recent_record(directory, journal, snapshot, now())
    inputs = PlanInputs(
        nodes=[node.to_dict() for node in nodes],
        snapshot=snapshot,
        confirm=confirm,
        free_bytes=free_bytes,
        recovered_cluster_id=_get_recovered_cluster_id(last_record, nodes),
        **options,
    )
    inputs = _add_leftovers(inputs, leftovers)
    if leader := _find_leader(clients, nodes):
        inputs = _add_answers_of_leader(inputs, leader, leftovers.root_token)
        if leftovers.has_interrupted_replacement:
            inputs = replace(inputs, has_left_marker=_has_marker(leader, directory, now()))

    decision = plan(inputs)
    if decision.problems:
        raise _build_refusal(inputs, decision)

    has_new_nodes = decision.action == INITIALIZE and not decision.set_aside
    if writes and has_new_nodes:
        _archive_obsolete_keys(leftovers)
        _forget_old_nodes(journal)
    return _build_result(inputs, decision, last_record, now(), check_mode=not writes)


def _ignore_if_abandoned(journal: Journal | None, now: datetime) -> Journal | None:
    """Return None for a journal that a normal run would already have renamed. Check mode renames nothing."""
    if journal is not None and journal.is_abandoned(now):
        return None
    return journal


def _read_leftovers(directory: Path, journal: Journal | None) -> _Leftovers:
    init_file = directory / INIT_FILE
    if journal is None:
        return _Leftovers({}, restore=None, init_file=init_file, owns_keys=False, root_token=None)
    facts = dict(journal.data)
    owns_keys = bool(facts.get("initializing") or facts.get("temporary_cluster_id"))
    root_token = _read_root_token(init_file) if owns_keys else None
    return _Leftovers(facts, journal.restore, init_file, owns_keys, root_token)


def _add_leftovers(inputs: PlanInputs, leftovers: _Leftovers) -> PlanInputs:
    """Return the inputs with the facts of previous runs."""
    facts = leftovers.facts
    has_keys = leftovers.root_token is not None
    misses_own_keys = leftovers.owns_keys and not has_keys
    sent_snapshot = facts.get("snapshot") or {}
    return replace(
        inputs,
        has_init_file=has_keys,
        init_file_empty=misses_own_keys and leftovers.init_file.exists(),
        lost_shares=leftovers.lost_shares,
        restore=leftovers.restore,
        has_restarted=bool(facts.get("restarted")),
        restore_keeps_keys=bool(facts.get("restore_keeps_keys")),
        temporary_cluster_id=facts.get("temporary_cluster_id"),
        unusable_cluster_id=facts.get("unusable_cluster_id"),
        replaced_cluster_id=facts.get("replaced_cluster_id"),
        restored_cluster_id=facts.get("restored_cluster_id"),
        restored_sha256=sent_snapshot.get("sha256") if leftovers.restore else None,
    )


def _find_leader(clients: Sequence[VaultClient], nodes: Sequence[NodeHealth]) -> VaultClient | None:
    for client, node in zip(clients, nodes):
        if node.http_status == 200:
            return client
    return None


def _add_answers_of_leader(inputs: PlanInputs, leader: VaultClient, root_token: str | None) -> PlanInputs:
    """Ask the leader whether it accepts the temporary root token, and whether it generates root tokens."""
    if root_token:
        temporary_root = VaultClient(leader.connection, root_token)
        inputs = replace(inputs, temporary_token_valid=is_token_valid(temporary_root))
    if inputs.verify_with_key_shares or inputs.replace_with_key_shares:
        inputs = replace(inputs, generate_root=is_allowed(leader))
    return inputs


def _has_marker(leader: VaultClient, directory: Path, now: datetime) -> bool:
    try:
        check_marker([leader], directory, now.timestamp())
    except RecoveryError:
        return True
    return False


def _get_recovered_cluster_id(record: RecoveryRecord, nodes: Sequence[NodeHealth]) -> str | None:
    """Return the cluster ID in the record, if the record is about the same nodes."""
    urls = {node.url for node in nodes}
    recorded_urls = set(record.get("nodes", ()))
    return record["cluster_id"] if urls == recorded_urls else None


def _find_recent_record(
    directory: Path, journal: Journal | None, snapshot: ChosenSnapshot, now: datetime
) -> RecoveryRecord:
    """Return the record of the last restore if it was recent, succeeded and used this snapshot, or an empty dict."""
    if journal is not None and journal.may_have_changed_nodes():
        # An unfinished recovery has outdated every record.
        return {}
    manifest = snapshot.get("manifest") or {}
    sha256 = snapshot.get("sha256") or manifest.get("sha256")
    # A damaged record, or one of a later release, must not prevent a recovery.
    with suppress(FileError, OSError, LookupError, TypeError, ValueError):
        found = find_last_restore(directory)
        if found and _is_recent_success(found[1], sha256, now):
            return found[1]
    return {}


def _is_recent_success(record: RecoveryRecord, sha256: str | None, now: datetime) -> bool:
    age = now - parse_datetime(record["finished_at"])
    has_same_snapshot = record["snapshot"]["sha256"] == sha256
    has_succeeded = record["status"] == RECOVERED and bool(record["cluster_id"])
    return has_succeeded and has_same_snapshot and age < ABANDONED_AFTER


def _read_root_token(init_file: Path) -> str | None:
    """Return the temporary cluster's root token, or None if the file does not exist or a killed run left it empty."""
    try:
        if not read_regular(init_file, MAX_BYTES).strip():
            return None
    except FileNotFoundError:
        return None
    except OSError as error:
        raise FileError(f"Cannot read {init_file}: {explain(error)}.") from error
    return str(read_json(init_file).get("root_token") or "") or None


def _wait_for_leader(
    clients: Sequence[VaultClient],
    timeout: float,
    sleep: Callable[[float], None],
    monotonic: Callable[[], float],
) -> list[NodeHealth]:
    """Return the health of the nodes, after they have settled or the timeout has expired.

    A started node needs time to unseal and to elect a leader. OpenBao fails sys/health while it loads a snapshot.
    """
    return poll(
        lambda: read_settled_cluster(clients).check_config().nodes, timeout, 0.5, sleep, monotonic, until=_have_settled
    )


def _have_settled(nodes: Sequence[NodeHealth]) -> bool:
    if any(map(_is_loading, nodes)):
        return False
    unsealed = [node for node in nodes if node.initialized and not node.sealed]
    has_leader = any(node.http_status == 200 for node in unsealed)
    return has_leader or not unsealed


def _is_loading(node: NodeHealth) -> bool:
    seal = node.seal or {}
    is_unsealing = node.initialized and node.sealed and seal.get("recovery_seal")
    return bool(is_unsealing) or node.http_status == CANNOT_DECRYPT


def _build_refusal(inputs: PlanInputs, decision: Plan) -> RecoveryError:
    message = "Cannot recover this cluster:\n- " + "\n- ".join(decision.problems)
    has_silent_node = not all(node["reachable"] for node in inputs.nodes)
    has_stuck_node = not all(node["serving"] for node in inputs.initialized_nodes)
    if "dropped_leases" in inputs.snapshot and (has_silent_node or has_stuck_node):
        message += (
            "\nIf the nodes cannot serve with their leases, stop Vault on every node, move each node's data aside, "
            "start Vault, and run the playbook again. Keep that data, because it has the newest writes."
        )
    error = RecoveryError(name_product(message, decision.product))
    lacks_raft = bool(find_storage_problems(inputs.nodes))
    return error.with_code(Code.NOT_RAFT if lacks_raft else None)


def _build_result(
    inputs: PlanInputs, decision: Plan, last_record: RecoveryRecord, now: datetime, check_mode: bool
) -> dict[str, Any]:
    if decision.action == NOTHING:
        summary = describe_recovered(last_record, now)
        shares = 0
    else:
        summary = describe_plan(inputs, decision, now, check_mode)
        shares = _count_needed_shares(inputs, decision)
    if shares:
        summary.append(f"Key shares: the playbook needs at least {shares}.")
    return {
        **decision.to_dict(),
        "key_threshold": shares,
        "summary": [escape_line(line) for line in summary],
        "open_points": len(Outcome(read_remarks(last_record)).open_points) if decision.action == NOTHING else 0,
    }


def _count_needed_shares(inputs: PlanInputs, decision: Plan) -> int:
    needs_shares = decision.seal_type == "shamir" or inputs.verify_with_key_shares
    if not needs_shares:
        return 0
    passport = get_passport(inputs.snapshot)
    return passport["threshold"] or 1


# Only the functions below change a node or a file. Check mode calls none of them.


def _try_temporary_keys(node: VaultClient, init_file: Path) -> None:
    """Unseal the node if it still belongs to the temporary cluster.

    With a Shamir seal, both a restore and a restart seal the node. The temporary keys work only if the node was not
    restored.
    """
    if keys := read_json(init_file).get("unseal_keys_b64"):
        with suppress(VaultError):
            unseal(node, keys, reset=True)


def _forget_old_nodes(journal: Journal | None) -> None:
    """Remove the facts about the old nodes, so that a later run does not assume that the new nodes are restored."""
    if journal is None or not journal.restore:
        return
    journal.record_facts(**NEW_NODES)
    if "woken_at" in journal.data:
        # The restored cluster is lost again, long after its recovery. The times belong to this new incident.
        journal.record_facts(started_at=journal.data["woken_at"])


def _archive_obsolete_keys(leftovers: _Leftovers) -> None:
    """Make room for the keys of the next temporary cluster."""
    has_foreign_keys = not leftovers.owns_keys and leftovers.init_file.exists()
    if leftovers.root_token or has_foreign_keys:
        archive_keys(leftovers.init_file)


def archive_keys(init_file: Path) -> None:
    """Rename the keys of a previous temporary cluster.

    The keys should no longer be needed, but they are kept until the recovery has succeeded.
    """
    number = 1
    while (backup_path := init_file.with_suffix(f".{number}.json")).exists():
        number += 1
    rename(init_file, backup_path.name)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the input of the recovery plan: the state of the nodes, the snapshot and the journal of a previous run."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ...base.errors import Code, FileError, RecoveryError, VaultError
from ...base.files import explain, read_json, read_regular
from ...base.paths import rename
from ...base.text import escape_line
from ...base.untrusted import MAX_BYTES
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.passport import get_passport
from ...vault.client import VaultClient
from ...vault.cluster import read_settled_cluster
from ...vault.failures import describe_other_storage
from ...vault.generate_root import is_allowed
from ...vault.health import CANNOT_DECRYPT, NodeHealth
from ...vault.operator import is_token_valid, unseal
from ...vault.products import name_product
from ..engine.facts import NEW_NODES
from ..engine.journal import ABANDONED_AFTER, INIT_FILE, Journal
from ..report.record import RECOVERED, RecoveryRecord, read_record
from .plan import INITIALIZE, NOTHING, PlanInputs, plan
from .plan_summary import describe_plan, describe_recovered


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
    """Return the plan of the recovery, as `Plan.to_dict`, its summary, and the path of the temporary keys.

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
    # A normal run has already renamed an abandoned journal. Check mode renames nothing, so ignore that journal here.
    if journal and not writes and journal.is_abandoned(now()):
        journal = None
    restore = journal.restore if journal else None
    init_file = directory / INIT_FILE
    # Use the keys only if this recovery created them. Other keys belong to another cluster, which may be running.
    owns_keys = bool(journal and (journal.data.get("initializing") or journal.data.get("temporary_cluster_id")))
    root_token = _read_root_token(init_file) if owns_keys else None
    if root_token and restore == "begun" and writes:
        _try_temporary_keys(clients[0], init_file)
    lost_shares = journal.data.get("init_shares") if journal and not root_token else None
    nodes = _wait_for_leader(clients, settle_timeout if root_token or restore or lost_shares else 0.0, sleep, monotonic)
    temporary_token_valid = None
    leader = next((client for client, node in zip(clients, nodes) if node.http_status == 200), None)
    if root_token and leader is not None:
        temporary_token_valid = is_token_valid(VaultClient(leader.connection, root_token))
    needs_root_token = options.get("verify_with_key_shares") or options.get("replace_with_key_shares")
    last_record = (
        {} if journal and journal.may_have_changed_nodes() else _find_recent_record(directory, snapshot, now())
    )
    inputs = PlanInputs(
        nodes=[node.to_dict() for node in nodes],
        snapshot=snapshot,
        temporary_token_valid=temporary_token_valid,
        has_init_file=root_token is not None,
        init_file_empty=owns_keys and root_token is None and init_file.exists(),
        lost_shares=lost_shares,
        restore=restore,
        restore_keeps_keys=bool(journal and journal.data.get("restore_keeps_keys")),
        temporary_cluster_id=journal.data.get("temporary_cluster_id") if journal else None,
        replaced_cluster_id=journal.data.get("replaced_cluster_id") if journal else None,
        restored_cluster_id=journal.data.get("restored_cluster_id") if journal else None,
        restored_sha256=(journal.data.get("snapshot") or {}).get("sha256") if journal and restore else None,
        recovered_cluster_id=last_record["cluster_id"]
        if {n.url for n in nodes} == {*last_record.get("nodes", ())}
        else None,
        confirm=confirm,
        free_bytes=free_bytes,
        generate_root=is_allowed(leader) if leader and needs_root_token else None,
        **options,
    )
    decision = plan(inputs)
    if decision.problems:
        message = "Cannot recover this cluster:\n- " + "\n- ".join(decision.problems)
        lacks_raft = any(describe_other_storage("", (node["seal"] or {}).get("storage_type")) for node in inputs.nodes)
        raise RecoveryError(name_product(message, decision.product)).with_code(Code.NOT_RAFT if lacks_raft else None)
    if decision.action == INITIALIZE and writes and not decision.set_aside:
        if root_token or (not owns_keys and init_file.exists()):
            archive_keys(init_file)
        if journal and journal.restore:
            # A later run must not assume that the new nodes are restored.
            journal.record_facts(**NEW_NODES)
        if journal and restore and "woken_at" in journal.data:
            # The restored cluster is lost again, long after its recovery. The times belong to this new incident.
            journal.record_facts(started_at=journal.data["woken_at"])
    is_rerun = decision.action == NOTHING
    summary = describe_recovered(last_record, now()) if is_rerun else describe_plan(inputs, decision, now(), not writes)
    needs_shares = not is_rerun and (decision.seal_type == "shamir" or inputs.verify_with_key_shares)
    shares = (get_passport(snapshot)["threshold"] or 1) if needs_shares else 0
    if shares:
        summary.append(f"Key shares: the playbook needs at least {shares}.")
    return {
        "changed": False,
        **decision.to_dict(),
        "key_threshold": shares,
        "summary": [escape_line(line) for line in summary],
        "init_file": str(init_file),
    }


def _find_recent_record(directory: Path, snapshot: ChosenSnapshot, now: datetime) -> RecoveryRecord:
    """Return the record of the last restore if it was recent, succeeded and used this snapshot, or an empty dict."""
    sha256 = snapshot.get("sha256") or (snapshot.get("manifest") or {}).get("sha256")
    # A damaged record, or one of a later release, must not prevent a recovery.
    with suppress(FileError, OSError, LookupError, TypeError, ValueError):
        # The pattern must not match the manifest of a snapshot that is in the same directory.
        for file in sorted(directory.glob("recovery-*Z.json"), reverse=True):
            record = read_record(file)
            if record["restore"]:
                recent = now - datetime.fromisoformat(record["finished_at"]) < ABANDONED_AFTER
                same_snapshot = record["snapshot"]["sha256"] == sha256 and record["cluster_id"]
                return record if record["status"] == RECOVERED and recent and same_snapshot else {}
    return {}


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


def _try_temporary_keys(node: VaultClient, init_file: Path) -> None:
    """Unseal the node if it still belongs to the temporary cluster.

    With a Shamir seal, both a restore and a restart seal the node. The temporary keys work only if the node was not
    restored.
    """
    if keys := read_json(init_file).get("unseal_keys_b64"):
        with suppress(VaultError):
            unseal(node, keys, reset=True)


def _wait_for_leader(
    clients: Sequence[VaultClient],
    timeout: float,
    sleep: Callable[[float], None],
    monotonic: Callable[[], float],
) -> list[NodeHealth]:
    """Return the health of the nodes, after they have settled or the timeout has expired.

    A started node needs time to unseal and to elect a leader. OpenBao fails sys/health while it loads a snapshot.
    """
    deadline = monotonic() + timeout
    while True:
        nodes = read_settled_cluster(clients).check_config().nodes
        unsealed = [node for node in nodes if node.initialized and not node.sealed]
        has_leader = not unsealed or any(node.http_status == 200 for node in unsealed)
        if (has_leader and not any(map(_is_loading, nodes))) or monotonic() >= deadline:
            return nodes
        sleep(0.5)


def _is_loading(node: NodeHealth) -> bool:
    is_unsealing = node.initialized and node.sealed and (node.seal or {}).get("recovery_seal")
    return bool(is_unsealing) or node.http_status == CANNOT_DECRYPT


def archive_keys(init_file: Path) -> None:
    """Rename the keys of a previous temporary cluster.

    The keys should no longer be needed, but they are kept because deletion is irreversible.
    """
    number = 1
    while (backup_path := init_file.with_suffix(f".{number}.json")).exists():
        number += 1
    rename(init_file, backup_path.name)

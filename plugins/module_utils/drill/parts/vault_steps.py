# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the Vault part around the recovery: check the isolation, keep the state file, and delete the copy."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Optional

from ...base.disk.files import explain, new_file, read_json, read_regular, write_json
from ...base.disk.paths import remove_file
from ...base.errors import DrillError, FileError
from ...base.playbooks.playbook_lock import current_holder
from ...base.untrusted import MAX_BYTES
from ...report.model import OpenPoint
from ...vault.recovery.engine.cluster_lock import lock_cluster
from ...vault.recovery.engine.journal import INIT_FILE, Journal
from ...vault.recovery.restore.plan import INITIALIZE
from ...vault.stores.spec import StoreSpec
from ..history.versions import SCHEMA_VERSION
from ..procedure import Code, Step
from ..results import iter_vault_findings, vault_result
from ..running_part import RunningPart
from ..settings import Json
from .dr_cluster import STATE_FILE, Node, State, list_drill_clusters, may_wipe, read_state

# This placeholder keeps the operator's own token away from the DR nodes.
_NO_TOKEN = "no-token"  # noqa: S105
_IDENTIFY_RETRIES, _EMPTY_RETRIES = 10, 20


def state_file(part: RunningPart) -> Path:
    """Return the path to the state file of the DR cluster."""
    return Path(part.settings.records, STATE_FILE)


def _recovery_directory(part: RunningPart) -> Path:
    return Path(part.settings.records, f"recovery-{part.progress.drill_id}")


def _check_isolation(part: RunningPart, _step: Step, outcome: Json) -> Json:
    """Return the options of the recovery, and the holder of the locks, if the drill may use the DR cluster."""
    attempts, hosts = outcome["results"], part.settings.vault_hosts
    if unchecked := dict.fromkeys(one["item"][0] for one in attempts if "elapsed" not in one):
        raise DrillError(
            f"Cannot check whether the DR cluster is isolated: the check did not run on {', '.join(unchecked)}. "
            "Nothing was restored. Make sure that Ansible can connect to these hosts."
        )
    if routes := dict.fromkeys("{} reaches {[host]}".format(*one["item"]) for one in attempts if "state" in one):
        raise DrillError(
            f"The DR cluster is not isolated: {', '.join(routes)}. A restored copy of Vault would revoke production "
            "leases that are in use, and its nodes would leave their cluster if they reached the production Vault. "
            "Nothing was restored. Block these connections in the network."
        )
    part.progress.connection_attempts = len(attempts)
    saved = read_state(state_file(part))
    if saved and set(saved["hosts"].split()) != set(hosts):
        raise DrillError(
            f"A killed drill left production secrets on {saved['hosts']}, and the DR cluster is now {' '.join(hosts)}. "
            "Nothing was restored or deleted. Run 'vault status' on the hosts that the killed drill used. If the "
            f"cluster ID is {saved['cluster_id'] or 'the ID of the production cluster'}, the host has a copy of the "
            f"production data. Delete that copy. When no host has a copy, remove the file {state_file(part)}."
        )
    lock_id, directory, process = _lock_id(part), str(_recovery_directory(part)), current_holder()
    since = datetime.fromtimestamp(part.clock(), timezone.utc).isoformat(timespec="seconds")
    return {
        "recovery": {"hosts": hosts, "directory": directory, "lock_id": lock_id, "rto": part.settings.vault_objective},
        "holder": {"id": lock_id, "user": process.user, "host": process.host, "since": since, "directory": directory},
    }


def _lock_id(part: RunningPart) -> str:
    """Return the ID that all drills of this directory share, so that a killed drill's lock blocks none of them."""
    file = Path(part.settings.records, "lock-id")
    try:
        if not file.exists() and not part.progress.dry_run:
            with new_file(file) as output:
                output.write(f"{secrets.token_hex(4)}\n".encode())
        lock_id = read_regular(file, MAX_BYTES).strip() if file.exists() else b"rehearsal"
    except OSError as error:
        raise FileError(f"Cannot read {file}: {explain(error)}. Nothing was restored.") from error
    # Root uses the ID as a file name on every node.
    if not lock_id.isalnum():
        raise FileError(f"Cannot lock the DR cluster: {file} has an invalid ID. Nothing was restored. Remove the file.")
    return lock_id.decode()


def _check_locks(_part: RunningPart, _step: Step, outcome: Json) -> None:
    # The recovery locks the snapshot store, and reports a node without a lock.
    lock_cluster({}, [], outcome["results"], StoreSpec(), "", writes=False)


def _check_plan(part: RunningPart, _step: Step, outcome: Json) -> None:
    if outcome["action"] != INITIALIZE:
        raise DrillError(
            "The DR cluster is not empty. Nothing was restored. A drill needs nodes without data, and leaves them "
            "empty. Find out which cluster the data on these nodes belongs to."
        )
    if not part.progress.dry_run:
        _save_state(part, "")


def _save_snapshot_id(part: RunningPart, _step: Step, _outcome: Json) -> None:
    _save_state(part, (_read_journal(part).get("chosen", {}).get("manifest") or {}).get("cluster_id") or "")


def _save_restored_id(part: RunningPart, _step: Step, _outcome: Json) -> None:
    # The ID in the manifest may be missing or false. The cleanup would then keep the copy of the production data.
    if cluster_id := _read_node(part, part.settings.addresses(part.settings.vault_hosts)[0]).cluster_id:
        _save_state(part, cluster_id)


def _read_journal(part: RunningPart) -> Json:
    with suppress(FileError):
        if journal := Journal.load(_recovery_directory(part)):
            return journal.data
    return {}


def _save_state(part: RunningPart, cluster_id: str) -> None:
    hosts = " ".join(part.settings.vault_hosts)
    state = State(hosts=hosts, cluster_id=cluster_id, recovery=_recovery_directory(part).name)
    write_json(state_file(part), {"schema_version": SCHEMA_VERSION, **state})


def _record_recovery(part: RunningPart, _step: Step, outcome: Json) -> None:
    part.record(vault_result(outcome["record"], outcome["record_files"][0], part.progress.connection_attempts))
    for finding in iter_vault_findings(outcome["record"]):
        part.add_finding(finding)


def _delete_snapshots(part: RunningPart, _step: Step, _outcome: Json) -> None:
    # The patterns also match the snapshots of killed drills.
    for pattern in ("recovery-*/**/*.snap", "recovery-*/downloads/*"):
        for file in list(Path(part.settings.records).glob(pattern)):
            try:
                remove_file(file)
            except OSError as error:
                part.add_finding(OpenPoint(f"Cannot delete the copy of a snapshot, {file}: {explain(error)}."))


def _read_node(part: RunningPart, url: str, token: str = _NO_TOKEN) -> Node:
    health = part.attempt("vault_health_info", **part.settings.vault_connection, url=url, token=token)
    # A node returns the autopilot state only for a valid token.
    return Node(health.get("initialized") is False, health.get("cluster_id") or "", bool(health.get("autopilot")))


def _poll(
    part: RunningPart, urls: Sequence[str], until: Callable[[Node], object], retries: int, token: str = _NO_TOKEN
) -> dict[str, Node]:
    nodes = {url: _read_node(part, url, token) for url in urls}
    for _retry in range(retries):
        if waiting := [url for url, node in nodes.items() if not until(node)]:
            part.sleep(1)
            nodes.update({url: _read_node(part, url, token) for url in waiting})
    return nodes


def _identify_data(part: RunningPart, _step: Step, _outcome: Json) -> Json:
    """Return the hosts whose data may be deleted: all or none."""
    progress, hosts = part.progress, part.settings.vault_hosts
    progress.drill_clusters, progress.wipes, progress.wipe_problems = [], False, []
    try:
        saved = read_state(state_file(part)) or State(hosts="", cluster_id="", recovery="")
    except FileError as error:
        progress.wipe_problems = [str(error)]
        return {"hosts": []}
    # With auto-unseal, Vault reports the cluster ID only after the node is unsealed.
    nodes = _poll(part, part.settings.addresses(hosts), lambda node: node.empty or node.cluster_id, _IDENTIFY_RETRIES)
    restored = [saved["cluster_id"], _read_journal(part).get("restored_cluster_id") or ""]
    others = [url for url, node in nodes.items() if node.cluster_id and node.cluster_id not in restored]
    token = ""
    with suppress(FileError, OSError):
        token = read_json(Path(part.settings.records, saved["recovery"], INIT_FILE)).get("root_token", "")
    if token:
        # Nodes that were just started have to elect a leader first.
        answers = _poll(part, others, lambda node: node.accepts_token, _IDENTIFY_RETRIES, token)
        nodes.update({url: node for url, node in answers.items() if node.accepts_token and node.cluster_id})
    progress.drill_clusters = list_drill_clusters(nodes, restored)
    progress.wipes = may_wipe(nodes, progress.drill_clusters, Code.INITIALIZE.name in progress.done)
    return {"hosts": hosts if progress.wipes else []}


def _find_databases(part: RunningPart, _step: Step, outcome: Json) -> Json:
    """Return the hosts on which Vault uses the data path. With a wrong path, another instance could lose its data."""
    answers = outcome.get("results", [])
    part.progress.wipe_problems += [one["msg"] for one in answers if one.get("msg")]
    if closed := ", ".join(one["item"] for one in answers if one.get("in_use") is False):
        part.progress.wipe_problems.append(
            f"Vault has no database open in dr_drill_vault_data_path on {closed}. Check that path, and that Vault is "
            "running."
        )
    return {"hosts": [one["item"] for one in answers if one.get("in_use")]}


def _check_empty(part: RunningPart, step: Step, outcome: Json) -> None:
    progress, urls = part.progress, part.settings.addresses(part.settings.vault_hosts)
    nodes = _poll(part, urls, lambda node: node.empty, _EMPTY_RETRIES if progress.wipes else 0)
    left = [f"{url} in cluster {node.cluster_id or 'not reported'}" for url, node in nodes.items() if not node.empty]
    if not left:
        remove_file(state_file(part))
        return
    problems = [*progress.wipe_problems, *(one["msg"] for one in outcome.get("results", []) if one.get("msg"))]
    reasons = " ".join(dict.fromkeys([*problems, *([] if progress.wipes else ["Nothing was stopped or deleted."])]))
    failure = (
        f"Data was not deleted from these nodes: {', '.join(left)}. Clusters that a drill has created here: "
        f"{', '.join(progress.drill_clusters) or 'not known'}. {reasons} Unseal any sealed node, and run 'vault "
        "status' on each node. If a node reports the ID of a cluster that a drill created, it has a copy of the "
        "production data. Delete that copy. Data on the other nodes does not belong to a drill. When no node has a "
        f"copy, remove the file {state_file(part)}."
    )
    if step.code is Code.WIPE_EARLIER:
        raise DrillError(failure)
    part.record({"failure_reason": failure})


STEPS: dict[Code, Callable[[RunningPart, Step, Json], Optional[Json]]] = {
    Code.CHECK_ISOLATION: _check_isolation,
    Code.LOCK: _check_locks,
    Code.WIPE_EARLIER: _check_empty,
    Code.PLAN: _check_plan,
    Code.INITIALIZE: _save_snapshot_id,
    Code.RESTORE: _save_restored_id,
    Code.VERIFY: _record_recovery,
    Code.DELETE_SNAPSHOTS: _delete_snapshots,
    Code.WIPE: _check_empty,
    Code.IDENTIFY_DATA: _identify_data,
    Code.FIND_DATABASES: _find_databases,
}

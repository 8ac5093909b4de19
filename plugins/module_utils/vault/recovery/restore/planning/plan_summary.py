# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe a planned recovery to the operator: snapshot, nodes, login and steps."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime, timezone
from typing import Any

from .....base.times import format_time, parse_datetime, parse_time
from .....report.model import Fact
from .....vault_api.nodes.health import NodeState
from ....catalog import passed_over
from ....node.check_results import NOT_CHECKED
from ....snapshot.authentication import Voucher
from ....snapshot.chosen import ChosenSnapshot, get_moment
from ....snapshot.passport import get_passport
from ...common.one_plan import NOTE, RISK, label
from ...engine.context import Context
from ...report.record import RecoveryRecord
from ...report.summary import describe_age
from ..plan import INITIALIZE, Plan, PlanInputs
from ..progress import RestoreRun

READ_TIMEOUT = 30
"""Vault's default for the http_read_timeout of a listener, in seconds. Vault aborts an upload that takes longer."""

PERMISSIONS = (
    "The credentials must exist in the snapshot and cannot be tested before the restore. Their policy needs:",
    "  read on the canaries. Without this permission, the data is restored, but the run fails.",
    "  read on sys/storage/raft/autopilot/state. Without this permission, the fault tolerance stays unknown.",
    "  update on sys/leases/revoke. Without this permission, dynamic canary credentials stay valid until they expire.",
)


_VOUCHERS = {
    Voucher.KEY: "your log_key authenticates it",
    Voucher.STORE: "only the store and its checksum vouch for it",
    Voucher.OPERATOR: "only your choice of the file vouches for it",
    Voucher.LEADER: "this run takes it from the leader",
}


def name_recovery(context: Context, target: str) -> str:
    """Return the title of the plan."""
    manifest = context.state["chosen"].get("manifest") or {}
    return f"Recover {manifest.get('cluster_name') or 'the cluster'} onto {target}"


def count_nodes(context: Context, noun: str) -> str:
    """Return a text such as ``3 pods``."""
    return f"{len(context.nodes)} {noun}{'s' * (len(context.nodes) != 1)}"


def iter_data(context: Context) -> Iterator[Fact]:
    """Yield the facts of the chosen state that bear on the operator's decision."""
    chosen = context.state["chosen"]
    until = "an unknown time"
    if moment := get_moment(chosen):
        until = f"{format_time(parse_time(moment))}, {_format_age(moment, datetime.now(timezone.utc))}"
    yield Fact("Data", f"until {until}. Later writes are lost.")
    log = " and its archived log" if "replay" in chosen else ""
    integrity = "not verified" if chosen.get("verified") is False else "verified"
    yield Fact("From", f"{chosen.get('name') or chosen['path']}{log}, {integrity}")
    yield Fact("Trust", _VOUCHERS[Voucher(chosen.get("vouched_by", Voucher.STORE.value))])
    if proof := context.journal.get(RestoreRun).proof:
        yield Fact("Proven", proof)
    yield from label("Seal", _describe_escrow(chosen))
    if (test := chosen.get("restore_test")) and test["problem"]:
        yield from label(NOTE, _describe_test(chosen))
    yield from label(NOTE, _describe_passed_over(chosen))
    yield from label(NOTE, _describe_skipped_snapshots(chosen))


def iter_nodes(context: Context, plan: Mapping[str, Any]) -> Iterator[Fact]:
    """Yield what a result of `plan_recovery` does to the nodes. The steps of the usual case are details."""
    is_empty = plan["action"] == INITIALIZE and not plan["set_aside"]
    absent = context.state.get("absent_pods", [])
    names = ", ".join(context.run.hosts.get(url, url) for url in context.nodes if url not in absent)
    if not (is_empty and "rebuild" in context.state):
        server = " ".join(filter(None, [plan["product"], *plan["versions"]]))
        yield Fact("Nodes", f"{names}: {server}{', empty' if is_empty else ''}")
    if plan["method"]:
        yield Fact("Method", plan["method"])
    if not plan["written_nodes"]:
        yield from label(NOTE, _describe_upload(context.state["chosen"]))
    yield from label(RISK, [risk["text"] for risk in plan["risks"] if risk["is_purpose"]])
    restarts_nodes = context.journal.get(RestoreRun).controls or context.run.kubernetes
    if not (is_empty and restarts_nodes):
        yield Fact("Steps", "; ".join(plan["steps"]))
    if absent:
        yield Fact(NOTE, f"Not checked until Kubernetes starts them: {', '.join(absent)}")
    yield from label(NOTE, _describe_skipped_checks(plan["checks"]))


def describe_plan(inputs: PlanInputs, plan: Plan, now: datetime, check_mode: bool = True) -> list[str]:
    """Return all details of the plan. The permissions are listed only while there is time to add them."""
    return [
        *_describe_snapshot(inputs.snapshot, now),
        *([] if plan.written_nodes else _describe_upload(inputs.snapshot)),
        *_describe_skipped_snapshots(inputs.snapshot),
        *_describe_source(inputs.snapshot),
        *_describe_nodes(inputs),
        *_describe_login(inputs, check_mode),
        *_describe_skipped_checks(plan.checks),
        *_describe_steps(plan),
    ]


def describe_recovered(record: RecoveryRecord, now: datetime) -> list[str]:
    """Return the message for an operator who reruns the completed recovery described by this record."""
    message = (
        f"This cluster was recovered from this snapshot {_format_age(record['finished_at'], now)}, "
        f"by {record['operator']}, so this run restores nothing. Every node serves requests. To restore the "
        "snapshot again and lose all newer data, set vault_recovery_confirm to the name of the cluster."
    )
    return [message]


def _describe_snapshot(snapshot: ChosenSnapshot, now: datetime) -> Iterator[str]:
    manifest = snapshot.get("manifest") or {}
    cluster = manifest.get("cluster_name") or "unknown"
    location = f"{snapshot['store']}/{snapshot['name']}" if snapshot.get("store") else snapshot.get("path")
    yield f"Snapshot: {location} (cluster {cluster})"
    if replay := snapshot.get("replay"):
        moment = replay["recovered_to"]
        yield f"Taken: {snapshot['taken_at']}"
        yield f"Log: replayed until {moment}, {_format_age(moment, now)}. Data written since then will be lost."
    elif taken_at := snapshot.get("taken_at"):
        yield f"Taken: {taken_at}, {_format_age(taken_at, now)}. Data written since then will be lost."
    else:
        yield "Taken: unknown. Data written since the snapshot will be lost."
    yield from _describe_passed_over(snapshot)
    yield from _describe_escrow(snapshot)
    yield from _describe_test(snapshot)
    if snapshot.get("verified") is False:
        yield "Check mode does not download the snapshot. If it is damaged, the recovery uses an older one."
        yield "Check mode takes the snapshot's details from the manifest. A real recovery reads them from the snapshot."


def _describe_escrow(snapshot: ChosenSnapshot) -> Iterator[str]:
    if escrow := snapshot.get("escrow"):
        yield f"Escrow snapshot: {escrow}. Its recovery key shares become the unseal key shares of the cluster."


def _describe_test(snapshot: ChosenSnapshot) -> Iterator[str]:
    if test := snapshot.get("restore_test"):
        yield f"Restore test: {test['result']} at {test['tested_at']}. {test['problem']}".rstrip()


def _describe_passed_over(snapshot: ChosenSnapshot) -> Iterator[str]:
    yield from passed_over.describe(snapshot.get("passed_over", ()))
    yield from passed_over.omit_described(snapshot.get("log_notes", ()), snapshot)


def _describe_upload(snapshot: ChosenSnapshot) -> Iterator[str]:
    manifest = snapshot.get("manifest") or {}
    size = snapshot.get("size") or manifest.get("size") or 0
    if "dropped_leases" in snapshot and get_passport(snapshot)["seal_type"] != "shamir":
        # The seal checks the snapshot that still has the leases.
        size = snapshot["dropped_leases"]["source_size"]
    megabytes = size / 1e6
    if megabytes > READ_TIMEOUT:
        yield (
            f"Upload: {megabytes:.0f} MB. With Vault's default http_read_timeout of {READ_TIMEOUT} s, the controller "
            f"needs {megabytes / READ_TIMEOUT:.0f} MB/s to the leader. On a slower link, increase that timeout first."
        )


def _describe_skipped_snapshots(snapshot: ChosenSnapshot) -> Iterator[str]:
    yield from passed_over.describe_flaws(snapshot)
    yield from snapshot.get("ignored") or []


def _describe_source(snapshot: ChosenSnapshot) -> Iterator[str]:
    passport = get_passport(snapshot)
    if passport["key_id"]:
        yield f"Seal: {passport['seal_type']}, key ID {passport['key_id']}"
    elif passport["seal_type"]:
        yield f"Seal: {passport['seal_type']}"
    leases = [f"{count} at {path}" for path, count in passport["leases"].items()]
    if leases:
        yield f"Leases: {', '.join(leases)}"
    manifest = snapshot.get("manifest") or {}
    if stanzas := manifest.get("audit_stanzas"):
        yield f"Audit devices: every node needs the source cluster's stanzas {', '.join(stanzas)}"


def _describe_nodes(inputs: PlanInputs) -> Iterator[str]:
    for node in inputs.nodes:
        yield f"Node {node['url']}: {node['state']}, {_describe_server(node)}"
    for url in inputs.absent_pods:
        yield f"Node {url}: not checked, because Kubernetes starts it when the previous pods are ready"


def _describe_login(inputs: PlanInputs, check_mode: bool) -> Iterator[str]:
    if inputs.verify_with_key_shares:
        yield "Login: a root token generated from the key shares. The playbook revokes it at the end."
        return
    yield f"Login: {inputs.login_method}"
    if check_mode:
        yield from PERMISSIONS


def _describe_skipped_checks(checks: Iterable[Mapping[str, str]]) -> Iterator[str]:
    for check in checks:
        if check["result"] == NOT_CHECKED:
            yield f"Not checked: {check['name']} ({check['detail']})"


def _describe_steps(plan: Plan) -> Iterator[str]:
    yield "Plan:"
    for number, step in enumerate(plan.steps, 1):
        yield f"  {number}. {step}"


def _describe_server(node: NodeState) -> str:
    return " ".join(filter(None, [node["product"], node["version"]])) or "unknown version"


def _format_age(time: str, now: datetime) -> str:
    return describe_age((now - parse_datetime(time)).total_seconds())

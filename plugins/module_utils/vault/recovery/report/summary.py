# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery record, as JSON, as Markdown and as lines for the terminal."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....base.host import textfile
from ....base.renamed import STEP_DETAILS
from ....base.text import escape_line, escape_markdown, markdown_row
from ...catalog import passed_over
from ...snapshot.manifest import known_dependencies
from ..engine.facts import Backups
from .record import COMMAND_STEP, RECOVERED, RecoveryRecord, Step

BEGIN_RESTORE = "Begin the restore"
CAUTION = "Caution"
VALID_AGAIN = "Access that was withdrawn after the recovered state is valid again."
RUNBOOK = "See docs/runbooks/disasters/vault-restore-problems.md."
_OTHER_KEYS = (
    "The replaced data had other keys. The cluster now needs the key shares from the time of the snapshot. "
    "If a rekey had withdrawn those shares, rekey again. Keep the replaced cluster's shares for its safety snapshot."
)
_BEFORE_COMMAND = (
    "This command restores it, and discards the writes since this recovery. Put other options before its -e:"
)
_AFTER_COMMAND = (
    "With OpenBao and Vault 2, it asks for a token that may force a restore (vault_recovery_target_token). Without "
    "such a token, recover onto blank hosts with the same vault_recovery_snapshot."
)


def render_metrics(record: RecoveryRecord, finished_at: float) -> str:
    """Return the metrics of a recovery record in the Prometheus text format. `finished_at` is a Unix time."""
    # The node distinguishes the files of several clusters on one controller.
    labels = {"result": record["status"], "node": min(record["nodes"], default="")}
    family = ("last_run_timestamp_seconds", "End of the last recovery.", [(labels, finished_at)])
    return textfile.render_gauges("custodes_recovery_", [family])


def get_kind(record: RecoveryRecord) -> str:
    """Return the name of the procedure for a title."""
    to = record.get("failover", {}).get("to", "")
    return {"a": "failback to site A", "b": "failover to site B"}.get(to, "recovery")


def is_lossless(record: RecoveryRecord) -> bool:
    """Return whether the record is that of a planned failover or failback, which has no lost window."""
    return bool(record.get("failover", {}).get("planned"))


def name_data(snapshot: Mapping[str, Any]) -> str:
    """Return the noun for a sentence about the data's age. After a replay, the data is newer than the snapshot."""
    return "replayed state" if snapshot.get("replay") else "snapshot"


def describe_dropped(snapshot: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the rows about the logins that a chosen or a recorded snapshot lacks."""
    dropped = snapshot.get("dropped_leases")
    if not dropped:
        return []
    leases = ", ".join(f"{count} at {path}" for path, count in dropped["leases"].items())
    children, secrets = dropped["child_tokens"], dropped["secret_leases"]
    return [
        ("Leases left out", leases),
        ("Tokens left out", f"{dropped['tokens']}. They and their batch tokens are invalid. New logins work."),
        ("Their child tokens", f"{children}. They stay valid and renewable without a parent, and keep their leases."),
        ("Their dynamic secrets", f"{secrets}. Their expiry, auth/token/tidy or sys/leases/tidy revokes them."),
    ]


def name_rpo(record: RecoveryRecord) -> str:
    """Return the label of ``rpo_seconds``."""
    return "Lost time (RPO)" if "replay" in record["snapshot"] else "Age of the snapshot (RPO)"


def describe_loss(record: RecoveryRecord) -> str:
    """Return which acknowledged writes a failover has lost."""
    failover = record["failover"]
    missing = failover.get("missing_entries")
    if is_lossless(record) and failover["returned"]:
        return f"those that {', '.join(failover['returned'])} may have accepted after the failover"
    if is_lossless(record):
        return "none, because the change was planned"
    if not failover["follows"]:
        return f"those between the {name_data(record['snapshot'])} and the fence"
    if missing is None:
        return "unknown, because too few nodes of the old site have reported their Raft index"
    if missing:
        return f"those in at least {missing} Raft entries, which had not reached the new site"
    # An old site that still has its majority can elect a leader between the last look and the fence.
    return "none until the plan was confirmed, because the new site has the Raft index that the old site had then"


def list_other_safety_snapshots(record: RecoveryRecord) -> list[str]:
    """Return the safety snapshots other than ``safety_snapshot``, oldest first. Each run takes its own."""
    paths = (step["detail"].get("safety_snapshot") for step in record["steps"])
    return [path for path in paths if path and path != record["safety_snapshot"]]


def duration(seconds: float | None) -> str:
    """Return a number of seconds as text."""
    if seconds is None:
        return "not known"
    if seconds < 120:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    if days:
        return f"{days} d {hours} h"
    return f"{hours} h {minutes} min" if hours else f"{minutes} min {rest} s"


def describe_age(seconds: float | None) -> str:
    """Return an age as text, such as ``5.0 s ago``. A wrong clock can make it negative."""
    if seconds is None:
        return "at an unknown time"
    return f"{duration(-seconds)} in the future" if seconds < 0 else f"{duration(seconds)} ago"


def step_detail(step: Step) -> str:
    """Return the details of a step as text. Empty values are omitted."""
    detail = step["detail"]
    names = [name for name, value in detail.items() if value and STEP_DETAILS.get(name) not in detail]
    return ", ".join(f"{name.replace('_', ' ')}: {_format_value(detail[name])}" for name in names)


def _format_value(value: object) -> str:
    if isinstance(value, list):
        return " ".join(map(str, value))
    return duration(value) if isinstance(value, float) else str(value)


def _find_problem_steps(record: RecoveryRecord) -> list[Step]:
    """Return the steps that had a problem but did not fail the recovery."""
    return [step for step in record["steps"] if step["detail"].get("problem")]


def get_objective(record: RecoveryRecord, name: str) -> tuple[float | None, float | None, bool | None]:
    """Return the measured seconds, the limit, and whether the objective (``rto`` or ``rpo``) was met."""
    if name == "rto":
        return record["rto_seconds"], record["rto_objective_seconds"], record["rto_met"]
    return record["rpo_seconds"], record["rpo_objective_seconds"], record["rpo_met"]


def verdict(record: RecoveryRecord, name: str) -> str:
    """Return text that says whether an objective (``rto`` or ``rpo``) was met. All report formats use this text."""
    measured, _limit, met = get_objective(record, name)
    if met and name == "rpo" and lacks_newer_data(record):
        return "within it, but not the newest data"
    if met is not None:
        return "met" if met else "missed" if measured is not None else "missed, not readable yet"
    snapshot = record["snapshot"]
    if name == "rto" or not snapshot["path"]:
        return "not measured"
    if measured is None:
        return "not known: the clocks differ" if snapshot["taken_at"] else "not known"
    if record["rpo_objective_seconds"] is None:
        return "no objective"
    if "replay" in snapshot and record["restore"] == "done":
        return "not known: the time includes the outage"
    return "not restored"


def _format_measurement(record: RecoveryRecord, name: str) -> str:
    """Return the measured time with its objective and the verdict."""
    measured, objective, _met = get_objective(record, name)
    outcome = verdict(record, name).replace("missed", "MISSED")
    limit = "" if objective is None else f"objective {duration(objective)}"
    if measured is None:
        return f"{outcome} ({limit})" if limit else outcome
    return f"{duration(measured)} ({limit}, {outcome})" if limit else duration(measured)


def may_have_audit_log(record: RecoveryRecord) -> bool:
    """Return whether review_lost_window may find a log to read."""
    dependencies = known_dependencies(record["snapshot"]["manifest"] or {})
    return bool(dependencies["audit_devices"]) or "audit_devices" in dependencies["unreadable"]


def advise(record: RecoveryRecord) -> str:
    """Return how to find the access that the restore has made valid again. It also holds in a recovery kit."""
    runbook = "The runbook is lost-window.md. A kit's README.md says where; a clone has it in docs/runbooks/disasters."
    if not may_have_audit_log(record):
        return (
            "The snapshot has no audit device, so no playbook can list that access. Notify the security team, and "
            f"withdraw it again from your own records. {runbook}"
        )
    return (
        f"Next, run the playbook custodes.security_dr.review_lost_window (in a kit: review-lost-window.yml). {runbook}"
    )


def describe_backups(backups: Backups) -> str:
    """Return whether the cluster has backups, with the next step."""
    answer = {None: "not known", True: "yes", False: "NO"}[backups["running"]]
    return f"{answer}. {backups['detail']}" if backups["detail"] else answer


def lacks_newer_data(record: RecoveryRecord) -> bool:
    """Return whether a store is known to have wanted writes that the recovery has left behind."""
    is_dated = any(one["until"] for one in passed_over.list_left_behind(record["snapshot"]))
    return is_dated or bool(record.get("moved_to"))


def describe_left_behind(record: RecoveryRecord) -> list[str]:
    """Return the lines with which a result begins: the newer data, its command, and the warnings of the start."""
    states = passed_over.list_left_behind(record["snapshot"]) if record["status"] == RECOVERED else []
    lines = []
    if states:
        newer = next((one for one in states if one["request"]), states[0])
        certainty = "WAS" if newer["until"] else "MAY HAVE BEEN"
        lines.append(f"NEWER DATA {certainty} LEFT BEHIND: {passed_over.name_state(newer)}.")
        lines.append(f"Reason: {newer['detail'].rstrip('.')}.")
        if command := record.get("newer_command"):
            lines += [_BEFORE_COMMAND, f"  {command}", _AFTER_COMMAND]
        lines += passed_over.describe([one for one in states if one["reason"] != newer["reason"]])
    return [*lines, *record.get("kit_warnings", ()), *record.get("variable_warnings", ())]


def list_other_rejections(record: RecoveryRecord) -> list[dict[str, str]]:
    """Return the rejected snapshots that `describe_left_behind` does not stand for."""
    states = passed_over.list_left_behind(record["snapshot"]) if record["status"] == RECOVERED else []
    paths = {f"{one['store']}/{one['name']}" for one in states if not one["is_log"]}
    return [one for one in record["rejected_snapshots"] if one["path"] not in paths]


class Row(NamedTuple):
    """A row of the result. The screen shows it under its `label`, and leaves a row without one to the record."""

    name: str
    value: str
    label: str = ""


def describe_caveat(record: RecoveryRecord) -> str:
    """Return the words that limit the status ``recovered``, or ""."""
    actions = record["required_actions"]
    caveat = ", ACTION REQUIRED" if actions else ", not fully checked" if record["postcheck"]["unchecked"] else ""
    if lacks_newer_data(record):
        return f" WITHOUT THE NEWEST DATA{caveat}"
    return f", BUT NEWER DATA MAY EXIST{caveat}" if passed_over.list_left_behind(record["snapshot"]) else caveat


def iter_rows(record: RecoveryRecord) -> Iterator[Row]:
    """Yield the verdicts."""
    snapshot, is_recovered = record["snapshot"], record["status"] == RECOVERED
    status = record["status"] + (describe_caveat(record) if is_recovered else "")
    yield Row("Status", status + (f": {record['problem']}" if record["problem"] else ""))
    if "failover" in record and is_recovered:
        yield Row("Active site", record["failover"]["to"].upper())
        if record["failover"]["moves"]:
            yield Row("Lost writes", describe_loss(record), "Data")
    # Only a quorum recovery and a failover of OpenBao succeed without a snapshot.
    if snapshot["path"] or not is_recovered:
        yield from _iter_data_rows(record)
    # During most of a planned change, the old site serves the clients.
    time_name = "Duration of the change, mostly without an outage" if is_lossless(record) else "Recovery time (RTO)"
    yield Row(time_name, _format_measurement(record, "rto"), "Time")
    problems = [step["detail"]["problem"] for step in _find_problem_steps(record) if step["name"] != COMMAND_STEP]
    not_tolerant = ": ".join(["NO", *problems[-1:]])
    redundant = {None: "not known", True: "yes", False: not_tolerant}[record["redundant"]]
    yield Row("Tolerates the loss of a node", redundant, "" if record["redundant"] else CAUTION)
    if "backups" in record:
        yield Row("Backups", describe_backups(record["backups"]))
    forced = [step["name"] for step in record["steps"] if step["detail"].get("forced")]
    # Only with a Shamir seal is a restore forced from its beginning.
    if BEGIN_RESTORE in forced:
        yield Row("Forced restore", "yes, which is normal with a Shamir seal")
    elif forced:
        yield Row("Forced restore", "yes, so the server has not checked the snapshot with its seal", CAUTION)
    if not record["secrets"]:
        placeholder = "NONE: list canary secrets in vault_recovery_canaries" if is_recovered else "none yet"
        yield Row("Canaries read", placeholder, CAUTION)
    yield from (Row("ACTION REQUIRED", action) for action in record["required_actions"])
    yield from (Row("Not checked", subject, CAUTION) for subject in record["postcheck"]["unchecked"])
    if is_recovered and snapshot["path"] and not is_lossless(record):
        yield Row("Security", f"{VALID_AGAIN} {advise(record)}")
    if is_recovered and any(step["detail"].get("has_other_keys") for step in record["steps"]):
        yield Row("Key shares", _OTHER_KEYS, CAUTION)
    if record["safety_snapshot"]:
        yield Row("Safety snapshot of the replaced cluster", record["safety_snapshot"], "Saved")
    yield from (Row("Safety snapshot of another run", path, "Saved") for path in list_other_safety_snapshots(record))
    for item in list_other_rejections(record):
        yield Row(f"Rejected snapshot {item['path']}", item["problem"], CAUTION)


def _iter_data_rows(record: RecoveryRecord) -> Iterator[Row]:
    snapshot = record["snapshot"]
    chosen = f"{snapshot['path']}, taken {snapshot['taken_at'] or 'at an unknown time'}"
    yield Row("Snapshot", chosen if snapshot["path"] else "no snapshot was chosen")
    if replay := snapshot.get("replay"):
        yield Row("Recovered to", replay["recovered_to"], "Data")
    for note in passed_over.omit_described(snapshot.get("log_notes", ()), snapshot):
        yield Row("Archived log", note, CAUTION)
    yield from (Row(name, value, "Data") for name, value in describe_dropped(snapshot))
    yield Row(name_rpo(record), _format_measurement(record, "rpo"), "Data")


def summary_lines(record: RecoveryRecord) -> list[str]:
    """Return the table of the steps and the result, for the terminal."""
    width = max([42, *(len(step["name"]) for step in record["steps"])])
    lines = [f"{'Step':<{width}} {'seconds':>8}"]
    for step in record["steps"]:
        name = step["name"] if record["runs"] == 1 else f"{step['name']} (run {step['run']})"
        lines.append(escape_line(" ".join(f"{name:<{width}} {step['seconds']:>8.1f}".splitlines())))
    return [*lines, *result_lines(record)]


def result_lines(record: RecoveryRecord) -> list[str]:
    """Return what was left behind, the canaries and the verdicts, for the terminal."""
    lines = describe_left_behind(record)
    for path in dict.fromkeys(secret["path"] for secret in record["secrets"]):
        reads = [secret for secret in record["secrets"] if secret["path"] == path]
        if nodes := ", ".join(secret["node"] for secret in reads if secret["readable"]):
            lines.append(f"{path} at {nodes}: readable")
        lines += [f"{path} at {one['node']}: NOT READABLE: {one['problem']}" for one in reads if not one["readable"]]
    lines += [f"{name}: {value}" for name, value, _label in iter_rows(record)]
    return [escape_line(" ".join(line.splitlines())) for line in lines]


def markdown(record: RecoveryRecord) -> str:
    """Return the record as a Markdown page for the incident records."""
    title = escape_markdown(f"{record['product']} {get_kind(record)} of {record['started_at']}")
    lines = [f"# {title}", ""]
    for line in describe_left_behind(record):
        lines += [escape_markdown(line), ""]
    lines += ["| | |", "| --- | --- |"]
    rows = [*iter_rows(record), Row("Operator", record["operator"]), Row("Runs", str(record["runs"]))]
    lines += [markdown_row(row.name, row.value) for row in rows]
    if plan := record.get("plan"):
        lines += ["", "## Plan", "", *(f"- {escape_markdown(line)}" for line in plan)]
    lines += ["", "## Steps", "", "| step | started | seconds | detail |", "| --- | --- | ---: | --- |"]
    for step in record["steps"]:
        lines.append(markdown_row(step["name"], step["started_at"], f"{step['seconds']:.1f}", step_detail(step)))
    lines += [
        "",
        "## Canaries read",
        "",
        "| path | node | readable | fields | problem |",
        "| --- | --- | --- | --- | --- |",
    ]
    for item in record["secrets"]:
        readable = "yes" if item["readable"] else "NO"
        lines.append(
            markdown_row(item["path"], item["node"], readable, ", ".join(item["fields"]), item["problem"] or "")
        )
    lines += ["", "## Preflight", "", "| check | result | detail |", "| --- | --- | --- |"]
    lines += [markdown_row(item["name"], item["result"], item["detail"]) for item in record["checks"]]
    lines += [markdown_row(risk["kind"], "risk", risk["message"]) for risk in record["risks"]]
    return "\n".join(lines) + "\n"

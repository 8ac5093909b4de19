# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the result of prove_log_pipeline. Every name and sentence of a host is outside data."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ...base.text import count, join_names
from ...base.times import format_utc
from ...report.charts import duration
from ...report.commands import format_playbooks
from ...report.model import Cell, Fact, Fix, Level, Note, OpenPoint, Remark, Report, Section, Table, Verdict
from .remarks import format_moment, iter_of_local_copy, list_remarks, merge_hosts
from .result import HostProof

Json = dict[str, Any]
Proofs = Mapping[str, HostProof]

_MAX_SHOWN_GAPS = 5


class Run(NamedTuple):
    """The command line, for the next steps. `since` is the operator's text."""

    inventory: Sequence[str]
    since: str
    is_check_mode: bool
    can_refill: bool
    limit: str = ""

    def format_proof(self, **variables: str) -> str:
        """Return the command that runs the playbook."""
        command = format_playbooks("prove_log_pipeline", inventory=self.inventory, **variables)
        return f"{command} --limit {shlex.quote(self.limit)}" if self.limit else command


def build_report(proofs: Proofs, run: Run) -> Report:
    """Return the report for all hosts."""
    periods = [proof.period for proof in proofs.values() if proof.period]
    sections = [_tabulate("Account", _iter_account_rows(proofs))] if periods else []
    remarks = merge_hosts({name: list_remarks(proof) for name, proof in proofs.items()})
    return Report(
        "Do the log lines arrive?",
        _judge(proofs, run),
        remarks=[*remarks, *map(Note.from_step, _iter_steps(proofs, run))],
        sections=[_tabulate("Hosts", _iter_host_rows(proofs)), *sections],
        facts=[
            _describe_period(periods) if periods else Fact("Covers", "one new line of each host, and no earlier line")
        ],
    )


def _tabulate(title: str, rows: Iterator[Sequence[Cell]]) -> Section:
    listed = list(rows)
    return Section(title, table=Table((), listed, screen_rows=len(listed)))


def _describe_period(periods: Sequence[Sequence[int]]) -> Fact:
    start, end = min(period[0] for period in periods), max(period[1] for period in periods)
    return Fact("Period", f"{format_moment(start)} to {format_moment(end)}")


def _judge(proofs: Proofs, run: Run) -> Verdict:
    everyone = proofs.values()
    failed = sum(bool(proof.list_failures()) for proof in everyone)
    missing = sum(sum(proof.missing.values()) for proof in everyone)
    if failed or missing:
        parts = [f"The proof has failed on {failed} of {len(proofs)} hosts."] if failed else []
        if missing:
            parts.append(f"{count(missing, 'line')} {'is' if missing == 1 else 'are'} missing.")
        return Verdict(" ".join(parts), Level.BAD)
    if any(proof.accounts for proof in everyone):
        is_complete = all(map(_has_complete_account, everyone))
        claim = "Every line of the local copies has arrived" if is_complete else "No checked line is missing"
    elif run.is_check_mode:
        return Verdict("No line was logged.", Level.NEUTRAL)
    elif any(proof.arrivals for proof in everyone):
        claim = "A new line of each host has arrived"
    else:
        return Verdict("No line was searched for.", Level.NEUTRAL)
    if waiting := sum(proof.waiting for proof in everyone):
        return Verdict(f"{claim}, and {count(waiting, 'line')} still {_wait(waiting)}.", Level.NEUTRAL)
    return Verdict(f"{claim}.", Level.NEUTRAL if run.is_check_mode else Level.GOOD)


def _has_complete_account(proof: HostProof) -> bool:
    accounts = proof.accounts.values()
    has_unknown_expiry = any(account["expired"] and not account["knows_retention"] for account in accounts)
    has_open_lines = any(account[name] for account in accounts for name in ("waiting", "changed", "hidden"))
    has_unread_lines = any(map(proof.local.get, ("strays", "damaged", "cut"))) or proof.pipeline.get("rotation_losses")
    return not (proof.unchecked or has_unknown_expiry or has_open_lines or has_unread_lines)


def _wait(lines: int) -> str:
    return "waits" if lines == 1 else "wait"


def _iter_host_rows(proofs: Proofs) -> Iterator[Sequence[Cell]]:
    for name, proof in proofs.items():
        if proof.problem:
            yield name, "failed"
            continue
        unproven = [_describe_unsearched(alias, proof) for alias in proof.unsearched]
        yield name, proof.delays, *unproven, _describe_backlog(proof)
        for row in proof.inputs:
            yield name, row["name"], _describe_input(row, proof.logged.get("time"))


def _describe_unsearched(alias: str, proof: HostProof) -> str:
    accepted = proof.outputs.get(alias, {}).get("accepted")
    return f"{alias} not proven" + ("" if accepted is None else f", has accepted {count(accepted, 'line')}")


def _describe_backlog(proof: HostProof) -> str:
    if not proof.waiting:
        return ""
    slow = [alias for alias, output in proof.outputs.items() if output["may_wait"]]
    return f"{count(proof.waiting, 'line')} {_wait(proof.waiting)}" + (f" for {' or '.join(slow)}" if slow else "")


def _describe_input(row: Json, now: float | None) -> str:
    files = [] if row["files"] is None else [f"{row['files']} file{'' if row['files'] == 1 else 's'}"]
    if not row["newest"]:
        return ", ".join([*files, "no recent line"])
    age = f"{duration(max(0, now - row['newest']))} ago" if now else f"at {format_utc(row['newest'])}"
    return ", ".join([*files, f"newest line {age}"])


def _iter_account_rows(proofs: Proofs) -> Iterator[Sequence[Cell]]:
    for name, proof in proofs.items():
        for alias, account in proof.accounts.items():
            counts = "{lines} lines: {arrived} arrived, {waiting} wait, {missing} missing".format(**account)
            unchecked = account["changed"] + account["hidden"]
            yield name, alias, counts, f"{unchecked} not checked" if unchecked else "", _describe_expiry(account)
            for first, last, lines in account["gaps"][:_MAX_SHOWN_GAPS]:
                yield name, alias, f"gap from {format_moment(first)} to {format_moment(last)}: {count(lines, 'line')}"
            if (rest := account["gap_count"] - _MAX_SHOWN_GAPS) > 0:
                yield name, alias, f"{rest} later gaps"
        local = f"{proof.local['lines']} lines, " if "lines" in proof.local else ""
        for backend, reason in proof.unchecked.items():
            yield name, backend, f"{local}not checked: {reason}"


def _describe_expiry(account: Json) -> str:
    if not account["expired"]:
        return ""
    reason = "are beyond its retention" if account["knows_retention"] else "not checked: expired or lost"
    return f"{account['expired']} before {format_moment(account['expired_before'])} {reason}"


def _iter_steps(proofs: Proofs, run: Run) -> Iterator[Fix]:
    everyone = proofs.values()
    if any(proof.missing for proof in everyone) and not run.can_refill:
        command = run.format_proof(log_pipeline_since=run.since, log_pipeline_refill="true")
        yield Fix("Send the missing lines from the local copies:", command)
    accounts = [account for proof in everyone for account in proof.accounts.values()]
    if any(proof.waiting for proof in everyone) or any(account["waiting"] for account in accounts):
        command = run.format_proof(log_pipeline_since=run.since or "4h")
        action = "run this again" if run.since else "account for the time of the outage"
        yield Fix(f"When no line waits any more, {action}:", command)
    if any(proof.pipeline.get("has_private_metrics") for proof in everyone):
        advice = "Nobody is told of an outage. Set fluent_bit_metrics_listen, let Prometheus scrape it, and run:"
        yield Fix(advice, format_playbooks("deploy_log_pipeline", "deploy_monitoring", inventory=run.inventory))


def offer_refill(lacking: Proofs) -> str:
    """Return the subject of the question before a refill."""
    totals: Counter[str] = Counter()
    for proof in lacking.values():
        totals.update(proof.missing)
    lines = " and ".join(f"{count(total, 'line')} to {alias}" for alias, total in totals.items())
    return f"A refill sends {lines}, from {join_names(list(lacking))}."


def describe_refills(proofs: Proofs) -> Iterator[str]:
    """Yield a sentence for each refill."""
    for name, proof in proofs.items():
        for alias, account in proof.accounts.items():
            if refill := account.get("refill"):
                yield f"{name}: {alias} {_describe_refill(refill, account['missing'])} {refill['problem']}".strip()


def _describe_refill(refill: Json, missing: int) -> str:
    if not refill["refused"]:
        return f"has accepted {refill['sent']} of {missing} lines."
    return f"has refused the requests with {refill['refused']} of {missing} lines, and may have stored a part of them."


def build_collection_report(path: str, period: Sequence[int], results: Mapping[str, Json]) -> Report:
    """Return the report of log_pipeline_collect. A host has ``lines``, a ``problem``, or both."""
    total = sum(result.get("lines", 0) for result in results.values())
    answered = sum("lines" in result for result in results.values())
    text = f"{total} lines of {answered} of {len(results)} hosts are in {path}."
    rows: list[Sequence[Cell]] = []
    remarks: dict[str, list[Remark]] = {}
    for name, result in results.items():
        rows.append((name, f"{result['lines']} lines" if "lines" in result else "not read"))
        remarks[name] = list(iter_of_local_copy(result.get("local", {}), period))
        if result["problem"]:
            remarks[name].append(OpenPoint(f"The file lacks lines. {result['problem']}"))
    return Report(
        "Which lines do the hosts have?",
        Verdict(text, Level.GOOD if answered else Level.BAD),
        sections=[_tabulate("Hosts", iter(rows))],
        facts=[_describe_period([period])],
        remarks=merge_hosts(remarks),
    )

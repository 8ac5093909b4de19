# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the result of prove_log_pipeline. Every name and sentence of a host is outside data."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ...base.text import count, join_names
from ...base.times import format_utc
from ...report.charts import duration
from ...report.commands import format_playbooks
from ...report.model import Cell, Fact, Fix, Level, Notice, Report, Section, Table, Verdict
from ..account.period import SECOND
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
    return Report(
        "Do the log lines arrive?",
        _judge(proofs, run),
        attention=list(_iter_notices(proofs)),
        sections=[_tabulate("Hosts", _iter_host_rows(proofs)), *sections],
        next_steps=list(_iter_steps(proofs, run)),
        facts=[
            _describe_period(periods) if periods else Fact("Covers", "one new line of each host, and no earlier line")
        ],
    )


def format_moment(nanoseconds: int) -> str:
    """Return a time to the second."""
    return format_utc(nanoseconds // SECOND)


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
    accounts = [account for proof in everyone for account in proof.accounts.values()]
    waiting = sum(account["waiting"] for account in accounts) or sum(proof.waiting for proof in everyone)
    doubts = [f"{count(waiting, 'line')} still {_wait(waiting)}"] if waiting else []
    if unproven := sorted({name for proof in everyone for name in (*proof.unsearched, *proof.unchecked)}):
        doubts.append(f"{' and '.join(unproven)} cannot be {'checked' if run.since else 'proven'}")
    if any(row["problem"] for proof in everyone for row in proof.inputs):
        doubts.append("an input matches no file")
    if any(proof.logged.get("lossy_outputs") for proof in everyone):
        doubts.append("an outage would lose lines")
    if any(account["expired"] and not account["knows_retention"] for account in accounts):
        doubts.append("old lines are not checked")
    if any(proof.local.get("strays") for proof in everyone):
        doubts.append("lines with times outside of the period are not checked")
    if accounts:
        claim = "No checked line is missing" if doubts else "Every line of the local copies has arrived"
    elif run.is_check_mode or not any(proof.arrivals for proof in everyone):
        claim = "No line was logged" if run.is_check_mode else "No line was searched for"
    else:
        claim = "A new line of each host has arrived"
    doubts.extend(_iter_limits(proofs))
    if doubts:
        return Verdict(f"{claim}, but {', and '.join(doubts)}.", Level.DOUBTFUL)
    return Verdict(f"{claim}.", Level.NEUTRAL if run.is_check_mode else Level.GOOD)


def _wait(lines: int) -> str:
    return "waits" if lines == 1 else "wait"


def _iter_limits(proofs: Proofs) -> Iterator[str]:
    """Yield the reasons why lines can be lost although all lines that were compared have arrived."""
    everyone = proofs.values()
    if any(output["has_dead_letters"] for proof in everyone for output in proof.outputs.values()):
        yield "there are dead letters"
    if any(proof.local.get("damaged") for proof in everyone):
        yield "some local files are damaged"
    if any(describe_uncovered(proof.local, proof.period) for proof in everyone):
        yield "a local copy does not cover the whole period"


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
            yield name, alias, counts, _describe_expiry(account)
            for first, last, lines in account["gaps"][:_MAX_SHOWN_GAPS]:
                yield name, alias, f"gap from {format_moment(first)} to {format_moment(last)}: {count(lines, 'line')}"
            if (rest := account["gap_count"] - _MAX_SHOWN_GAPS) > 0:
                yield name, alias, f"{rest} later gaps"
        local = f"{proof.local['lines']} lines, " if "lines" in proof.local else ""
        for backend, reason in proof.unchecked.items():
            yield name, backend, f"{local}not checked: {reason}"
        if uncovered := describe_uncovered(proof.local, proof.period):
            yield name, uncovered


def describe_uncovered(local: Json, period: Sequence[int]) -> str:
    """Return the part of a period that the local copy does not have, or ""."""
    if not local:
        return ""
    begins_at = min(local["begins_at"] or period[1], period[1])
    if begins_at - period[0] < SECOND:
        return ""
    return f"the local copy does not cover {format_moment(period[0])} to {format_moment(begins_at)}"


def _describe_expiry(account: Json) -> str:
    if not account["expired"]:
        return ""
    reason = "are beyond its retention" if account["knows_retention"] else "not checked: expired or lost"
    return f"{account['expired']} before {format_moment(account['expired_before'])} {reason}"


def _iter_notices(proofs: Proofs) -> Iterator[Notice]:
    """Hosts with the same sentence share a notice. The failures follow the report, as the errors of their hosts."""
    hosts: dict[Notice, list[str]] = {}
    for name, proof in proofs.items():
        for notice in _iter_host_notices(proof):
            hosts.setdefault(notice, []).append(name)
    for notice, names in hosts.items():
        yield notice._replace(text=f"{join_names(names)}: {notice.text}")


def _iter_host_notices(proof: HostProof) -> Iterator[Notice]:
    if lossy := proof.logged.get("lossy_outputs"):
        text = f"Fluent Bit drops lines after at most three retries of {', '.join(lossy):.500}."
        yield Notice(text, Fix("Set their retry_limit to no_limits, or run deploy_log_pipeline."))
    yield from (Notice(row["problem"]) for row in proof.inputs if row["problem"] and not row["is_wrong"])
    for alias, reason in proof.unsearched.items():
        yield Notice(f"{alias} is not proven, because {reason}.")
    for alias, output in proof.outputs.items():
        if output["has_dead_letters"]:
            fix = Fix("On the host, run:", f"custodes dead-letters --replay {alias}")
            yield Notice(f"{alias} has refused lines, which are kept as dead letters.", fix)
    yield from map(Notice, proof.local.get("damaged", ()))
    if proof.clock_offset:
        direction = "ahead of" if proof.clock_offset > 0 else "behind"
        text = f"The clock is about {duration(abs(proof.clock_offset))} {direction} the controller's."
        yield Notice(text, Fix("Correct it. The lines have the times of that clock, and so has an account's period."))
    if strays := proof.local.get("strays"):
        text = f"The period has got {count(strays, 'line')} with an earlier time, or with a time in the future."
        advice = "To check the earlier ones, choose a longer period. Check the time zones of the parsers and senders."
        yield Notice(text, Fix(advice))
    if any(account["expired"] and not account["knows_retention"] for account in proof.accounts.values()):
        advice = "To tell a loss from the retention, set it, as in log_pipeline_retention: {primary: 30d}."
        yield Notice("A backend has no line of any host from the start of the period.", Fix(advice))


def _iter_steps(proofs: Proofs, run: Run) -> Iterator[Fix]:
    everyone = proofs.values()
    if any(proof.missing for proof in everyone) and not run.can_refill:
        command = run.format_proof(log_pipeline_since=run.since, log_pipeline_refill="true")
        yield Fix("Send the missing lines from the local copies:", command)
    if any(proof.waiting for proof in everyone):
        command = run.format_proof(log_pipeline_since=run.since or "4h")
        action = "run this again" if run.since else "account for the time of the outage"
        yield Fix(f"When no line waits any more, {action}:", command)
    if any(proof.pipeline.get("has_private_metrics") for proof in everyone):
        advice = "Nobody is told of an outage. Set fluent_bit_metrics_listen, let Prometheus scrape it, and run:"
        yield Fix(advice, format_playbooks("deploy_log_pipeline", "deploy_monitoring", inventory=run.inventory))
    elif any(proof.pipeline for proof in everyone) and not run.since:
        advice = "This proof does not show whether anybody is told of an outage. To find out, run:"
        yield Fix(advice, format_playbooks("assess_monitoring", inventory=run.inventory))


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
    rows = []
    is_complete = True
    for name, result in results.items():
        lines = f"{result['lines']} lines" if "lines" in result else "not read"
        local = result.get("local", {})
        doubts = [describe_uncovered(local, period), *local.get("damaged", ()), result["problem"]]
        rows.append((name, lines, *doubts))
        if any(doubts):
            is_complete = False
    return Report(
        "Which lines do the hosts have?",
        Verdict(text, Level.GOOD if is_complete else Level.DOUBTFUL),
        sections=[_tabulate("Hosts", iter(rows))],
        facts=[_describe_period([period])],
    )

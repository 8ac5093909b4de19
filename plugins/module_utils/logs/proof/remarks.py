# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sort what prove_log_pipeline has seen on a host into open points and notes."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...base.text import count, join_names
from ...base.times import format_utc
from ...report.charts import duration
from ...report.model import Fix, Note, OpenPoint, Remark
from ..account.period import SECOND
from ..backends.access import describe_declined
from .result import LOKI_HIDES_AFTER, LOKI_HIDES_FOR, HostProof

Json = dict[str, Any]

_MAY_REFUSE = Fix(
    "It accepts new lines. If these stay, it refuses them, as after a mapping conflict. On the host, read:",
    "journalctl -u fluent-bit",
)


def merge_hosts(by_host: Mapping[str, Sequence[Remark]]) -> list[Remark]:
    """Return each remark once, with the names of the hosts that have it."""
    hosts: dict[Remark, list[str]] = {}
    for name, remarks in by_host.items():
        for remark in remarks:
            hosts.setdefault(remark, []).append(name)
    return [replace(remark, text=f"{join_names(names)}: {remark.text}") for remark, names in hosts.items()]


def list_remarks(proof: HostProof) -> list[Remark]:
    """Return the remarks of one host, without its name."""
    failures = [*proof.list_failures(), proof.describe_missing()]
    return [
        *map(OpenPoint, filter(None, failures)),
        *_iter_unproven(proof),
        *_iter_of_accounts(proof),
        *map(OpenPoint, proof.pipeline.get("rotation_losses", ())),
        *iter_of_local_copy(proof.local, proof.period),
        *_iter_of_pipeline(proof),
    ]


def iter_of_local_copy(local: Json, period: Sequence[int]) -> Iterator[Remark]:
    """Yield the parts of a period that the local copy cannot show."""
    if not local:
        return
    yield from map(OpenPoint, local["damaged"])
    if cut := local.get("cut"):
        text = f"The end of {count(sum(cut.values()), 'line')} from {join_names(sorted(cut)):.500} is lost."
        yield OpenPoint(text, Fix("Fluent Bit cuts a line at about 192 kB. Let the program write shorter lines."))
    begins_at = min(local["begins_at"] or period[1], period[1])
    if begins_at - period[0] < SECOND:
        return
    text = f"The local copy does not cover {format_moment(period[0])} to {format_moment(begins_at)}."
    if local["is_full"]:
        yield OpenPoint(
            f"{text} It is full, so its rotation may have deleted these lines.", Fix("Choose a shorter period.")
        )
    else:
        yield Note(f"{text} It is not full, so the pipeline is probably younger than the period.")


def format_moment(nanoseconds: int) -> str:
    """Return a time to the second."""
    return format_utc(nanoseconds // SECOND)


def _iter_unproven(proof: HostProof) -> Iterator[Remark]:
    for alias, reason in proof.unsearched.items():
        text = f"{alias} is not proven, because {reason}."
        if reason == describe_declined(alias):
            yield Note(text)
        else:
            advice = f"Set log_pipeline_search.{alias} to the options of a search, or to false if it has none."
            yield OpenPoint(text, Fix(advice))
    for name, reason in proof.unchecked.items():
        is_failure = proof.account_problem.endswith(reason)
        if name not in proof.unsearched and not is_failure:
            yield OpenPoint(f"The lines in {name} are not checked: {reason.removesuffix('.')}.")


def _iter_of_accounts(proof: HostProof) -> Iterator[Remark]:
    for alias, account in proof.accounts.items():
        if account["waiting"]:
            text = f"The queue still has {count(account['waiting'], 'line')} of the period for {alias}."
            is_refusing = account["is_accepting"] and proof.outputs[alias]["retries"]
            yield OpenPoint(text, _MAY_REFUSE) if is_refusing else OpenPoint(text)
        if account["missing"] and account["is_refilled"] and account["is_index"]:
            text = f"{alias} has accepted the refill, but does not return those lines."
            yield OpenPoint(
                text, Fix("Look for an ingest pipeline that drops them, or that changes their time or host.")
            )
        if account["changed"]:
            text = (
                f"{count(account['changed'], 'line')} in {alias} are not checked: it has changed their time or fields."
            )
            yield OpenPoint(text, Fix("Look for an ingest pipeline, a mapping without _source, or the mode logsdb."))
        later = format_utc(time.time() + LOKI_HIDES_FOR)
        if account["hidden"]:
            text = f"{alias} has accepted {count(account['hidden'], 'old line')}, but does not show them yet."
            yield OpenPoint(text, Fix(f"Do not refill again. Run this after {later}."))
        if (
            not account["is_index"]
            and account["gaps"]
            and account["gaps"][0][0] < (time.time() - LOKI_HIDES_AFTER) * SECOND
        ):
            yield Note(
                f"If {alias} has just got old lines from a backlog or a refill, it shows them only after {later}."
            )
        yield from map(Note, account["notes"])
        if account["expired"] and not account["knows_retention"]:
            advice = f"To tell a loss from the retention, set it, as in log_pipeline_retention: {{{alias}: 30d}}."
            yield OpenPoint(f"{alias} has no line of any host from the start of the period.", Fix(advice))


def _iter_of_pipeline(proof: HostProof) -> Iterator[Remark]:
    if lossy := proof.logged.get("lossy_outputs"):
        text = f"Fluent Bit drops lines after at most three retries of {', '.join(lossy):.500}."
        yield OpenPoint(text, Fix("Set their retry_limit to no_limits, or run deploy_log_pipeline."))
    yield from (Note(row["problem"]) for row in proof.inputs if row["problem"] and not row["is_wrong"])
    for alias, output in proof.outputs.items():
        text = f"{alias} has refused lines, which are kept as dead letters."
        if output["has_recent_dead_letters"]:
            # An account counts those of its period as missing, and they stay after its refill.
            kind = Note if alias in proof.accounts else OpenPoint
            yield kind(text, Fix("On the host, run:", f"custodes dead-letters --replay {alias}"))
        elif output["has_dead_letters"]:
            fix = Fix("To delete them, follow the runbook of LogPipelineDeadLetters.")
            yield Note(f"{text} They were over a week old, as after a first start with the whole journal.", fix)
    if proof.clock_offset:
        direction = "ahead of" if proof.clock_offset > 0 else "behind"
        text = f"The clock is about {duration(abs(proof.clock_offset))} {direction} the controller's."
        yield Note(text, Fix("Correct it. The lines have the times of that clock, and so has an account's period."))
    if strays := proof.local.get("strays"):
        text = f"The period has got {count(strays, 'line')} with an earlier time, or with a time in the future."
        advice = "To check the earlier ones, choose a longer period. Check the time zones of the parsers and senders."
        yield Note(text, Fix(advice))

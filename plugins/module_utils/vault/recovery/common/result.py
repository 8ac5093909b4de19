# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a successful recovery on the screen. The record has the details."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from ....base.times import format_time
from ....report.commands import format_playbook, format_variable
from ....report.model import Fact, Fix, Level, Outcome, Verdict
from ..engine.context import Context
from ..engine.procedure_options import FailoverOptions
from ..report import summary
from ..report.record import CERTIFICATE_STEP, REDUNDANCY_STEP, RecoveryRecord
from .backup_steps import PROTECT

_BEFORE_COMMAND = re.compile(r" (?=ansible-playbook )|(?<=run:) (?=vault |bao )")
_BACKUPS = {True: "Backups run.", False: "Backups are NOT in place.", None: "It is not known whether backups run."}


def describe_service(context: Context) -> str:
    """Return what the canaries have shown, as a sentence without its end."""
    subject = context.state.get("product") or "Vault"
    readable_at = context.state.get("readable_at")
    if not readable_at:
        return f"{subject} serves requests, but no secret was read"
    _date, clock = format_time(datetime.fromisoformat(readable_at).timestamp()).split(" ", 1)
    has_temporary_ca = context.state.get("rebuild", {}).get("temporary_ca")
    limit = " behind temporary certificates that clients reject" if has_temporary_ca else ""
    return f"{subject} has served secrets since {clock}{limit}"


def build_outcome(context: Context, record: RecoveryRecord) -> Outcome:
    """Return the result. Only the run knows the commands that address its nodes."""
    facts = [Fact(row.label, f"{row.name}: {row.value}") for row in summary.iter_rows(record) if row.label]
    attention = list(map(_split_command, summary.describe_left_behind(record)))
    has_doubts = bool(attention) or any(fact.label == summary.CAUTION for fact in facts)
    headline = _build_headline(context, record, has_doubts=has_doubts)
    return Outcome(headline, facts, list(_iter_next_steps(context, record)), attention)


def _build_headline(context: Context, record: RecoveryRecord, *, has_doubts: bool) -> Verdict:
    site = record.get("failover", {}).get("to")
    status = f"SITE {site.upper()} IS ACTIVE" if site else "RECOVERED"
    caveat = summary.describe_caveat(record)
    service = describe_service(context)
    if voters := _get_detail(record, REDUNDANCY_STEP, "voters"):
        service += f", with {voters} voter{'s' * (voters != 1)}"
    missed = [name.upper() for name in ("rto", "rpo") if summary.get_objective(record, name)[2] is False]
    sentences = [f"{status}{caveat}.", f"{service}.", *(f"The {name} was MISSED." for name in missed)]
    if "backups" in record:
        sentences.append(_BACKUPS[record["backups"]["running"]])
        has_doubts |= not record["backups"]["running"]
    return Verdict(" ".join(sentences), Level.DOUBTFUL if has_doubts or caveat or missed else Level.GOOD)


def _get_detail(record: RecoveryRecord, step_name: str, name: str) -> Any:
    return next((step["detail"].get(name) for step in reversed(record["steps"]) if step["name"] == step_name), None)


def _split_command(text: str) -> Fix:
    """The record has plain sentences. A command without quotation marks is the end of its sentence."""
    return Fix(*_BEFORE_COMMAND.split(text, maxsplit=1))


def _iter_next_steps(context: Context, record: RecoveryRecord) -> Iterator[Fix]:
    yield from map(_split_command, record["required_actions"])
    has_moved = context.settings.is_failover and record.get("failover", {}).get("moves")
    if has_moved and not context.settings.get(FailoverOptions).command:
        yield Fix(f"Point your clients to site {record['failover']['to'].upper()}, unless they follow the leader.")
    elif "rebuild" in context.state and context.takes_over:
        yield Fix(f"Point your clients to the new {'pods' if context.run.kubernetes else 'hosts'}.")
    if "backups" in record and record["backups"]["detail"]:
        yield _advise_on_backups(context, record["backups"]["detail"])
    if record["snapshot"]["path"] and not summary.is_lossless(record):
        yield _advise_on_access(context, record)
    if expires_at := _get_detail(record, CERTIFICATE_STEP, "expires_at"):
        yield Fix(f"Renew the nodes' certificates before {expires_at}. Nothing renews them.")


def _advise_on_backups(context: Context, detail: str) -> Fix:
    settings = context.settings
    advice = detail.replace(PROTECT, "the command below").replace("run protect-vault.yml", "run the command below")
    has_current_kit = settings.is_in_kit and context.takes_over and not context.state.get("has_incomplete_takeover")
    inventory = () if has_current_kit else settings.inventories
    command = format_playbook("protect_vault", inventory, is_in_kit=settings.is_in_kit)
    return Fix(f"Backups: {advice}", command if advice != detail else "")


def _advise_on_access(context: Context, record: RecoveryRecord) -> Fix:
    if context.takes_over is False:
        # The kit's command would address production.
        return Fix(f"Protect or delete this copy. {summary.VALID_AGAIN}")
    if not summary.may_have_audit_log(record):
        return Fix(
            f"{summary.VALID_AGAIN} No audit device has logged it. Notify the security team, and withdraw it from your "
            "own records (runbook lost-window.md)."
        )
    command = format_playbook("review_lost_window", is_in_kit=context.settings.is_in_kit)
    if not context.settings.is_in_kit:
        command += " -e @lost-window.yml"
    if context.directory not in (Path.cwd() / "vault-recovery", Path.cwd() / "vault-failover"):
        command += f" -e {shlex.quote(format_variable('vault_lost_window_recovery', str(context.directory)))}"
    return Fix("Review the withdrawn access that is valid again (runbook lost-window.md):", command)

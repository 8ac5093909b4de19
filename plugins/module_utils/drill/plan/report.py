# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the parts that a rehearsal has found."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

from ...report.model import Evidence, Fix, Level, Notice, Report, Row, Section, Verdict
from ..history.coverage import get_label
from ..settings import Settings
from .draft import Draft
from .file import NAME
from .hosts import Survey
from .proposal import Proposal

_MAX_NOTICES = 10


def build_report(draft: Draft, survey: Survey, path: Path, command: str, settings: Settings) -> Report:
    """Return the report. `path` is the file with the plan, and `command` runs the playbook with its inventory."""
    ready = [proposal for proposal in draft.proposals.values() if proposal.values]
    notices = [
        Notice(f"{name} was not searched, because {reason.rstrip('.')}.") for name, reason in survey.unsearched.items()
    ]
    for name, proposal in draft.proposals.items():
        notices += [Notice(f"{get_label(name)}, {host}: {text}") for host, text in proposal.defects.items()]
    if len(notices) > _MAX_NOTICES:
        notices[_MAX_NOTICES:] = [Notice(f"And {len(notices) - _MAX_NOTICES} more.")]
    total = len(survey.hosts) + len(survey.unsearched)
    return Report(
        "Which parts can a drill test?",
        Verdict(f"Besides Vault, a drill can test {len(ready)} of {len(draft.proposals)} parts", Level.NEUTRAL),
        f"{len(survey.hosts)} of {total} hosts were searched",
        sections=[Section("Parts", [_describe(name, proposal) for name, proposal in draft.proposals.items()], notices)],
        next_steps=list(_iter_steps(draft, path, command, settings)) if ready else [],
    )


def _describe(name: str, proposal: Proposal) -> Row:
    label = get_label(name)
    if proposal.is_absent:
        return Row(label, Verdict("not found", Level.NEUTRAL), Evidence("No searched host has such a system."))
    if proposal.lacks:
        return Row(label, Verdict("not derived", Level.DOUBTFUL), Evidence(f"It lacks {proposal.lacks}."))
    return Row(label, Verdict("found", Level.GOOD), Evidence(" ".join(proposal.notes), proposal.covers))


def _iter_steps(draft: Draft, path: Path, command: str, settings: Settings) -> Iterator[Fix]:
    reviewed = path.with_name(NAME)
    if path == reviewed:
        yield Fix(f"Review {path}. This rehearsal has not used it, unless you have loaded it.")
    else:
        advice = (
            f"{NAME} differs from what the hosts have now, and was not changed. Compare the files, and copy the "
            f"changes that you accept into {NAME}:"
        )
        yield Fix(advice, shlex.join(["diff", str(reviewed), str(path)]))
    needed = dict.fromkeys(one.to_type[0] for one in draft.proposals.values() if one.values and one.to_type)
    names = [name for name in needed if not getattr(settings, name.removeprefix("dr_drill_"))]
    values = f"Set {' and '.join(names)}, as the end of the file shows. " if names else ""
    rehearsal = shlex.join(["-e", f"@{reviewed}", "-e", "dr_drill_mode=rehearsal"])
    yield Fix(f"{values}Then rehearse these parts:", f"{command} {rehearsal}")

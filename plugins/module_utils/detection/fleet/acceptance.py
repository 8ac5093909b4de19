# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize an acceptance on many hosts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ...base.untrusted import DataError, load_json
from .answers import find_silence
from .rollout import name_hosts


def summarize(
    ids: Sequence[str], replies: Iterable[tuple[str, Mapping[str, Any]]], *, check_mode: bool
) -> tuple[list[str], str]:
    """Return the lines to show, and the reason to fail the run, or "". See host.accept."""
    answers: dict[str, dict[str, list[str]]] = {}
    errors: dict[str, list[str]] = defaultdict(list)
    for host, reply in replies:
        if silence := find_silence(reply):
            errors[silence[1]].append(host)
            continue
        try:
            answers[host] = load_json(str(reply["answer"]), {str: [str]})
        except DataError as error:
            errors[f"The answer is invalid: {error}."].append(host)
    lines, failures = [], []
    for finding_id in ids:
        now = [host for host, answer in answers.items() if finding_id in answer.get("accepted", ())]
        earlier = [host for host, answer in answers.items() if finding_id in answer.get("earlier", ())]
        if now:
            lines.append(f"{finding_id}: {'would be accepted' if check_mode else 'accepted'} on {name_hosts(now)}")
        if earlier:
            lines.append(f"{finding_id}: accepted earlier on {name_hosts(earlier)}")
        if others := sorted(answers.keys() - {*now, *earlier}):
            lines.append(f"{finding_id}: not present, or changed since, on {name_hosts(others)}")
        if not now and not earlier:
            failures.append(f"No host has accepted {finding_id}. For the current IDs, run assess_hosts.")
    lines += [f"{name_hosts(hosts)}: {message}" for message, hosts in errors.items()]
    if errors:
        failed = [host for hosts in errors.values() for host in hosts]
        failures.append(f"Not done on {name_hosts(failed)}. Fix the reasons above, and run this command again.")
    return lines, " ".join(failures)

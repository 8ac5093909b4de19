# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and apply allowlists. Each entry needs a reason and may expire; expired entries have no effect."""

from __future__ import annotations

import fnmatch
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..base import settings
from ..base.errors import ConfigError
from .findings import Finding, create_finding
from .scanners.signs import get_program

ENTRY: Mapping[str, tuple[settings.Kind, Any]] = {"rule": (str, ...), "subject": (str, "*")}
"""Fields of an entry in the general allowlist: globs for a finding's rule and subject."""

_DATE = re.compile(r"[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])")


def read(
    entries: Any, option_path: str, spec: Mapping[str, tuple[settings.Kind, Any]], today: str
) -> tuple[list[dict[str, Any]], list[Finding]]:
    """Validate a list of entries.

    Args:
        entries: the list from the configuration; None means an empty list.
        option_path: name of the list for messages, such as "listeners.allowed".
        spec: the fields that are specific to this list. Every entry also has `reason` (required) and `expires` (the
            last day on which the entry applies, YYYY-MM-DD).
        today: YYYY-MM-DD, in UTC.

    Returns the entries that apply today, and a finding for each expired entry. Raises ConfigError.
    """
    if not isinstance(entries, (list, type(None))):
        raise ConfigError(f"Configuration option '{option_path}' must be a list, not {entries!r:.80}.")
    active_entries, expired = [], []
    for number, raw_entry in enumerate(entries or []):
        name = f"{option_path}[{number}]"
        entry = settings.read(raw_entry, name, {**spec, "reason": (str, ...), "expires": (str, None)})
        if not entry["reason"].strip():
            raise ConfigError(f"Allowlist entry '{name}' is missing 'reason'.")
        if entry["expires"] is not None and not _DATE.fullmatch(entry["expires"]):
            raise ConfigError(
                f"Allowlist entry '{name}' has an invalid date {entry['expires']!r:.80} in 'expires'. Use YYYY-MM-DD."
            )
        if entry["expires"] is not None and entry["expires"] < today:
            expired.append(_make_expired_finding(raw_entry, option_path))
        else:
            active_entries.append(entry)
    return active_entries, expired


def _make_expired_finding(raw_entry: Mapping[str, Any], option_path: str) -> Finding:
    criteria = {
        name: value for name, value in raw_entry.items() if name not in ("reason", "expires") and value is not None
    }
    text = ", ".join(f"{name} {value}" for name, value in criteria.items())
    return create_finding(
        "allowlist.expired",
        f"{option_path}: {text}",
        f"An entry in '{option_path}' expired on {raw_entry['expires']} and has no effect: {raw_entry['reason']}",
        dict(raw_entry),
        [option_path, json.dumps(criteria, sort_keys=True)],
    )


def read_general(entries: Any, today: str) -> tuple[list[dict[str, Any]], list[Finding]]:
    """Validate the general allowlist, as `read` does. Reject an entry that would allow everything."""
    active_entries, expired = read(entries, "allow", ENTRY, today)
    for entry in active_entries:
        if not entry["rule"].strip("*") and not entry["subject"].strip("*"):
            raise ConfigError("An entry in 'allow' matches every finding. Set a rule or a subject.")
    return active_entries, expired


def apply(findings: Iterable[Finding], entries: Sequence[Mapping[str, Any]]) -> list[Finding]:
    """Return the findings that no entry of the general allowlist matches."""
    return [
        finding
        for finding in findings
        if not any(
            fnmatch.fnmatchcase(finding.rule, entry["rule"]) and fnmatch.fnmatchcase(subject, entry["subject"])
            for entry in entries
            for subject in _list_subjects(finding)
        )
    ]


def _list_subjects(finding: Finding) -> set[str]:
    """Return the subject, and the program's name before an update. In /tmp, any user could imitate such an update."""
    is_installed = finding.subject.startswith(("/usr/", "/bin/", "/sbin/", "/lib", "/opt/"))
    # The subject of a hijack is a text from the environment, not a path from the kernel.
    is_program = finding.rule.startswith("process.") and finding.rule != "process.library_hijack"
    return {finding.subject, get_program(finding.subject)} if is_installed and is_program else {finding.subject}

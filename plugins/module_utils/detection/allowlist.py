# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and apply allowlists. Each entry needs a reason and may expire; expired entries have no effect."""

from __future__ import annotations

import fnmatch
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Optional

from ..base import settings
from ..base.errors import ConfigError
from .findings import Finding, create_finding, one_line
from .rules import RULES
from .scanners.origins import Origin
from .scanners.signs import get_program

ORIGIN: Mapping[str, tuple[settings.Kind, Any]] = {"script": (str, None), "unit": (str, None)}
"""Fields that limit an entry to some processes: globs for their script and their systemd service."""
ENTRY: Mapping[str, tuple[settings.Kind, Any]] = {"rule": (str, ...), "subject": (str, "*"), **ORIGIN}
"""Fields of an entry in the general allowlist: globs for a finding's rule and subject, and those of ORIGIN."""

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
        _validate_origin(entry, name)
        if entry["expires"] is not None and entry["expires"] < today:
            expired.append(_make_expired_finding(raw_entry, option_path))
        else:
            active_entries.append(entry)
    return active_entries, expired


def _validate_origin(entry: Mapping[str, Any], name: str) -> None:
    """Reject a script or a unit that can match no process."""
    script, unit = entry.get("script"), entry.get("unit")
    if script is not None and not script.startswith(("/", "*", "container: ", "user namespace: ")):
        raise ConfigError(
            f"Allowlist entry '{name}' has an invalid script {script!r:.80}. "
            "Use the absolute path that the finding shows as 'script'."
        )
    if unit is not None and not unit.endswith((".service", "*")):
        raise ConfigError(
            f"Allowlist entry '{name}' has an invalid unit {unit!r:.80}. Use the service that the finding shows as "
            "'unit'. For the socket unit NAME.socket, this is usually NAME@.service."
        )
    if _has_origin(entry) and "rule" in entry:
        rules = fnmatch.filter(RULES, entry["rule"])
        if not any(rule.startswith(("process.", "listener.")) for rule in rules):
            raise ConfigError(
                f"Allowlist entry '{name}' has a script or a unit, but its rule {entry['rule']!r:.80} matches no rule "
                "about processes or listeners. Correct the rule, or use 'subject'."
            )


def _has_origin(entry: Mapping[str, Any]) -> bool:
    return any(entry.get(name) is not None for name in ORIGIN)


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
        if not any((entry[name] or "").strip("*") for name in ENTRY):
            raise ConfigError("An entry in 'allow' matches every finding. Set a rule or a subject.")
    return active_entries, expired


def apply(findings: Iterable[Finding], entries: Sequence[Mapping[str, Any]]) -> list[Finding]:
    """Return the findings that no entry of the general allowlist matches.

    The scanners apply the entries with a script or a unit, because one finding can cover processes of several units.
    """
    entries = [entry for entry in entries if not _has_origin(entry)]
    return [one for one in findings if not any(_matches(entry, one.rule, one.subject) for entry in entries)]


def select_by_origin(entries: Sequence[Mapping[str, Any]], rule: str, subject: str) -> list[Mapping[str, Any]]:
    """Return the entries of the general allowlist that allow a finding if their script and their unit match."""
    return [entry for entry in entries if _has_origin(entry) and _matches(entry, rule, one_line(subject))]


def matches_origin(origin: Origin, script: Optional[str], unit: Optional[str]) -> bool:
    """Return whether a process has the script and the unit of an entry. None matches every process."""
    units = (origin.unit, origin.template) if origin.unit else ()
    return _matches_any(origin.scripts, script) and _matches_any(units, unit)


def _matches_any(names: Iterable[str], pattern: Optional[str]) -> bool:
    # A name that was copied from a finding must match, even if it has brackets or escaped characters.
    return pattern is None or any(one_line(name) == pattern or fnmatch.fnmatchcase(name, pattern) for name in names)


def _matches(entry: Mapping[str, Any], rule: str, subject: str) -> bool:
    if not fnmatch.fnmatchcase(rule, entry["rule"]):
        return False
    return any(fnmatch.fnmatchcase(name, entry["subject"]) for name in _list_subjects(rule, subject))


def _list_subjects(rule: str, subject: str) -> set[str]:
    """Return the subject, and the program's name before an update. In /tmp, any user could imitate such an update."""
    is_installed = subject.startswith(("/usr/", "/bin/", "/sbin/", "/lib", "/opt/"))
    # The subject of a hijack is a text from the environment, not a path from the kernel.
    is_program = rule.startswith("process.") and rule != "process.library_hijack"
    return {subject, get_program(subject)} if is_installed and is_program else {subject}

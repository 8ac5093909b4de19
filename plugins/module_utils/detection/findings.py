# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan findings. Every string is safe to print on one line, even if it comes from a malicious process."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from .rules import RULES

MAX_LENGTH = 400
"""Maximum length of a value in characters; longer values are shortened in the middle."""
MAX_ITEMS = 20
"""Maximum number of items in a list or keys in a mapping."""
POSTPONED = "The package manager is running. The next scan checks the change again."
UNCHECKED = "The package database is busy or unreadable."
"""A finding whose summary ends with one of these two is low only until the package database can judge it."""


class Finding(NamedTuple):
    """A problem that a rule found on this host.

    Attributes:
        rule: a key of RULES.
        severity: one of SEVERITIES.
        subject: a path, a program or an address, for display.
        summary: one sentence.
        evidence: JSON values for the investigation. They may differ from run to run (process IDs).
        key: identifies the same finding in the next run. It contains no process ID and no time.
        user: ID of the user who can cause the finding. It counts against the limits of that user.
        unless_packaged: a path, followed by globs for package names. The finding is harmless if root owns this file,
            and one of these packages contains it unchanged.
    """

    rule: str
    severity: str
    subject: str
    summary: str
    evidence: Mapping[str, Any]
    key: tuple[str, ...]
    user: int = 0
    unless_packaged: Sequence[str] = ()

    @property
    def technique(self) -> str:
        """ID of the MITRE ATT&CK technique, or ""."""
        return RULES[self.rule].technique

    @property
    def fingerprint(self) -> str:
        """16 hexadecimal digits that are the same for the same rule and key in every run and version. See keyed.py."""
        import hashlib  # noqa: PLC0415 - a top-level import would delay the network checks

        text = json.dumps([self.rule, *self.key], ensure_ascii=True)
        return hashlib.sha256(text.encode()).hexdigest()[:16]


class Scan(NamedTuple):
    """Result of one scanner.

    Attributes:
        findings: the findings from the scanner's rules.
        blind_spots: a message for each unreadable location. As long as there are any, the scanner's earlier findings do
            not count as resolved.
    """

    findings: list[Finding]
    blind_spots: list[str]

    @classmethod
    def from_json(cls, value: Sequence[Any]) -> Scan:
        """Restore a scan from its JSON value."""
        findings, blind_spots = value
        restored = (Finding(*fields) for fields in findings)
        return cls(
            [one._replace(key=tuple(one.key), unless_packaged=tuple(one.unless_packaged)) for one in restored],
            blind_spots,
        )


def create_finding(
    rule: str,
    subject: str,
    summary: str,
    evidence: Mapping[str, Any],
    key: Sequence[str],
    severity: Optional[str] = None,
) -> Finding:
    """Return a finding with printable strings. The severity defaults to that of the rule."""
    return Finding(
        rule,
        severity or RULES[rule].severity,
        one_line(subject),
        one_line(summary),
        sanitize(evidence),
        tuple(one_line(part, max_length=4096) for part in key),
    )


def one_line(text: str, max_length: int = MAX_LENGTH) -> str:
    """Escape every non-printable character, and truncate long text in the middle.

    Newlines, ANSI sequences, bidirectional overrides, and the surrogates that represent bytes outside UTF-8 become
    visible, so that terminals and logs show one harmless line.
    """
    if len(text) > max_length:
        half = max_length // 2
        text = f"{text[:half]}…({len(text) - 2 * half} more)…{text[-half:]}"
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else _escape_char(char) for char in text)


def _escape_char(char: str) -> str:
    code = ord(char)
    if 0xDC80 <= code <= 0xDCFF:
        return f"\\x{code - 0xDC00:02x}"
    return f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def sanitize(value: Any) -> Any:
    """Return a JSON value with one_line() applied to every string and at most MAX_ITEMS items per list or mapping."""
    if isinstance(value, str):
        return one_line(value)
    if isinstance(value, Mapping):
        return {one_line(str(name)): sanitize(item) for name, item in list(value.items())[:MAX_ITEMS]}
    if isinstance(value, (list, tuple)):
        items = [sanitize(item) for item in value[:MAX_ITEMS]]
        return items if len(value) <= MAX_ITEMS else [*items, f"… {len(value) - MAX_ITEMS} more"]
    return value

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one value that an operator reads in a row, that hosts share, and that an ID names.

A finding's fingerprint follows it on its own host, from scan to scan. It includes details that differ between hosts,
such as a comment with a date or a numeric user ID, so it cannot name a change to a fleet.

The ID of a file covers its path, its mode, the names of its owner and group, and its changed lines with their place, or
all of a binary content. The ID of an account covers its name, its user ID, the state of its login, and the hash of a
system account's password.

All hosts with the same change share a row, even if comments, unchanged lines or their own addresses differ. A
listener's ID covers its program, script, user, port and kind of address. A past event has an ID of its own on each
host.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from typing import Any, NamedTuple

from .rules import can_accept

KEY = "shown"
"""The key of the result of `describe` in a finding's evidence."""
_ORIGIN = ("script", "application_id")
EVIDENCE = (KEY, "lines", *_ORIGIN)
"""The keys of the evidence that `read` needs."""


class Shown(NamedTuple):
    """A change, without the details in which equal changes can differ.

    Attributes:
        excerpt: the changed lines of a file, or the script of a process.
        caveat: sentences about the part of the change that the excerpt omits.
        digest: identifies the whole change, including that part.
    """

    rule: str
    severity: str
    subject: str
    summary: str
    excerpt: tuple[str, ...]
    caveat: str
    digest: str

    @property
    def id(self) -> str:
        """The ID covers all fields, so a compromised host cannot show its own text with another host's ID."""
        lines = [*self.excerpt, self.caveat] if self.caveat else self.excerpt
        text = json.dumps([[self.digest, self.rule, self.severity, self.subject, self.summary], lines])
        # Without a letter, YAML would read some IDs as numbers.
        return "f" + hashlib.sha256(text.encode()).hexdigest()[:15]


def describe(meaning: object, **texts: str) -> dict[str, str]:
    """Return the evidence from which `read` takes a change.

    Args:
        meaning: a JSON value with everything that an acceptance makes legitimate.
        texts: the `caveat`, and a `subject` and a `summary` if those of the finding are special to this host.
    """
    return {"digest": hashlib.sha256(json.dumps(meaning).encode()).hexdigest(), **texts}


def read(finding: Mapping[str, Any]) -> Shown:
    """Return the value for a finding of a report or of the log.

    Without the evidence from `describe`, a finding stands only for itself. That applies to a past event, and to all
    findings of a scanner up to release 1.3, which computes the same ID.
    """
    evidence = finding.get("evidence") or {}
    described = evidence.get(KEY, {})
    origin = [f"{name}: {evidence[name]}" for name in _ORIGIN if name in evidence]
    own_digest = finding["fingerprint"] if can_accept(finding["rule"]) else ""
    return Shown(
        rule=finding["rule"],
        severity=finding["severity"],
        subject=described.get("subject", finding["subject"]),
        summary=described.get("summary", finding["summary"]),
        excerpt=(*evidence.get("lines", ()), *origin),
        caveat=described.get("caveat", ""),
        digest=described.get("digest", own_digest),
    )

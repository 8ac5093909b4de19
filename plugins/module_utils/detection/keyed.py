# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the digests in a finding before it leaves root's records, so that a reader cannot test a guess of a password.

The baseline and the state keep plain digests. Only root reads them, and root can read the files themselves.
"""

from __future__ import annotations

import hmac
import os
from typing import Any

from . import shown
from .findings import Finding
from .rules import RULES

KEY_BYTES = 32
PROGRAM_START = b"\x7fELF"
"""A finding shows the plain SHA-256 only of a compiled program, because catalogs of malware list that."""

_RULES_OF_PROGRAMS = ("file.modified", "file.unpackaged")


def create_key() -> str:
    """Return a random key."""
    return os.urandom(KEY_BYTES).hex()


def replace_digest(key: str, digest: str) -> str:
    """Return a digest of the same length. The watchdog, and a scanner up to release 1.5, have no key."""
    return hmac.digest(key.encode(), digest.encode(), "sha256").hex()[: len(digest)] if key else digest


def make_fingerprint(key: str, finding: Finding) -> str:
    """Return the fingerprint for the receivers. That of a file or an account covers its content."""
    is_about_item = finding.rule in RULES and bool(RULES[finding.rule].noun)
    covers_content = is_about_item or finding.rule in _RULES_OF_PROGRAMS
    return replace_digest(key, finding.fingerprint) if covers_content else finding.fingerprint


def make_evidence(key: str, finding: Finding) -> dict[str, Any]:
    """Return the evidence for the receivers. A change that is shown completely has the same ID with every key."""
    evidence = dict(finding.evidence)
    described = evidence.get(shown.KEY, {})
    if described.get("caveat"):
        evidence[shown.KEY] = {**described, "digest": replace_digest(key, described["digest"])}
    # The application can be code on a command line.
    if "application_id" in evidence:
        evidence["application_id"] = replace_digest(key, evidence["application_id"])
    return evidence

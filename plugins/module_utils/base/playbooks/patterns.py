# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name a host where Ansible expects a pattern, which it splits at blanks, colons and commas."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable

_SYNTAX = re.compile(r"[^\w.-]")


def name_exactly(host: str) -> str:
    """Return a pattern for only this host. An ordinary name is its own pattern."""
    if not _SYNTAX.search(host):
        return host
    escaped = _SYNTAX.sub(lambda match: _escape(match[0]), host).replace(".", r"\.")
    return f"~{escaped}$"


def _escape(char: str) -> str:
    """Ansible splits a regular expression too, so it must not have the character itself."""
    code = ord(char)
    return f"\\x{code:02x}" if code < 0x100 else f"\\U{code:08x}"


def format_limit(hosts: Iterable[str]) -> str:
    """Return the value of --limit for these hosts."""
    return ",".join(map(name_exactly, hosts))


def protect_names(terms: Iterable[str], hosts: Collection[str]) -> list[str]:
    """Return names and patterns as patterns. A term that is the name of one of the `hosts` means only that host."""
    return [name_exactly(term) if _SYNTAX.search(term) and term in hosts else term for term in terms]

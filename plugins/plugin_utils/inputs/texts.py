# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert the values of variables for a template."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.durations import Duration, format_duration, parse_duration
from ...module_utils.net.addresses import normalize_address

_DOCS_URL = "https://github.com/custodes/security_dr/blob/main/docs"


@as_filter
def duration(
    value: object, name: str = "the value", unit: str = "s", whole: bool = False, syntax: str = ""
) -> float | str:
    """Return a time span as a number, or as text for a program. Jinja's filter int would turn 15m into 0.

    Args:
        name: the variable, for the error message.
        unit: the unit of the result, and of a number without one: s, m, h or d.
        whole: a fraction of `unit` is an error.
        syntax: the program that reads the text: go, systemd or vault.
    """
    try:
        if syntax:
            return format_duration(value, syntax)
        return Duration(unit, whole)(value) if whole else parse_duration(value, unit)
    except ValueError as error:
        raise ValueError(f"Cannot use {name}: {error}.") from None


@as_filter
def server_address(address: str, server: str = "vault") -> str:
    """Return the address without a trailing slash."""
    return normalize_address(str(address), server).rstrip("/")


@as_filter
def merged_default(value: object, default: Mapping[str, Any], hash_behaviour: str) -> object:
    """Merge a role's default into a dictionary as ``hash_behaviour=merge`` does, unless the dictionary is empty."""
    if hash_behaviour == "merge" and value and isinstance(value, Mapping):
        return {**default, **value}
    return value


@as_filter
def unit_documentation(docs_url: str, guide: str) -> str:
    """Return the URL of the guide. Raise ValueError, without the value, if it is not a plain URL of a directory."""
    url = str(docs_url or _DOCS_URL)
    # Every user of a host can read its units, so the URL must not contain a login or a token.
    if not re.fullmatch(r"https?://[^\s@/?#]+(/[^\s?#]*)?", url):
        raise ValueError(
            "Cannot use custodes_docs_url. Set it to an http:// or https:// URL without a login, a query or spaces."
        )
    return f"{url.rstrip('/')}/guides/{guide}.md".replace("%", "%%")

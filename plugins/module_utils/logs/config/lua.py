# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build Lua filters. The code is part of the configuration, so no script file can be missing or outdated."""

from __future__ import annotations

from .formats import Section


def build_lua_filter(alias: str, match: str, code: str) -> Section:
    """Return a filter that calls the function ``filter`` in `code`. Each comment in `code` needs its own line."""
    lines = (line.strip() for line in code.splitlines())
    # The classic format has no values with several lines.
    text = " ".join(line for line in lines if line and not line.startswith("--"))
    # Without enable_flb_null, a changed record would lose its null values.
    return {"name": "lua", "alias": alias, "match": match, "enable_flb_null": "on", "call": "filter", "code": text}


def quote(data: bytes) -> str:
    """Return a Lua string literal. It has no dollar sign, with which Fluent Bit would expand a variable."""
    return '"' + "".join(chr(b) if 32 < b < 127 and b not in b'"\\$' else f"\\{b:03}" for b in data) + '"'

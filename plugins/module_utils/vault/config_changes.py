# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find configuration changes that are valid for an empty node, but harm a node with data.

``operator diagnose`` cannot find them, because it runs with an empty data directory. This module parses stanzas only
in the HCL form shown in OpenBao's documentation ("static seal", "Declarative audit devices").
"""

from __future__ import annotations

import re
from collections.abc import Iterator

# A string or a comment without an end also matches. Otherwise, the search would take quadratic time.
_COMMENT = re.compile(r'("(?:[^"\\\n]|\\.)*"?)|(?:#|//)[^\n]*|/\*.*?(?:\*/|\Z)', re.DOTALL)
_STANZA = re.compile(r'\b((?:audit|seal)(?:\s+"[^"]*")+)\s*\{((?:[^{}]|\{[^{}]*\})*)\}')
_ASSIGNMENT = re.compile(r'\b(\w+)\s*=\s*(?:"([^"]*)"|([^\s,{}]+))')
_SECRET = re.compile(
    r'\b((?:current_key|previous_key|secret_key|client_secret|session_token|token|pin)"?\s*[:=]\s*)'
    r'"(?!env://|file://)(?:[^"\\]|\\.)*"'
)


def read_stanzas(config: str) -> dict[str, dict[str, str]]:
    """Return the options of each audit and seal stanza by its header, such as ``audit "file" "main"``."""
    stanzas = _STANZA.findall(_strip_comments(config))
    return {" ".join(header.split()).replace('/"', '"'): _read_assignments(body) for header, body in stanzas}


def read_blocks(config: str, header: str) -> list[str]:
    """Return the text of each stanza whose header starts with this pattern, such as ``plugin "kms"``."""
    pattern = rf'(?m)^\s*({header}(?:\s+"[^"]*")*\s*\{{(?:[^{{}}]|\{{[^{{}}]*\}})*\}})'
    return re.findall(pattern, _strip_comments(config))


def read_settings(config: str) -> dict[str, str]:
    """Return the last value of every option, regardless of its stanza."""
    return _read_assignments(_strip_comments(config))


def find_harmful_changes(old_config: str, old_environment: str, config: str, environment: str) -> Iterator[str]:
    """Yield a description of each harmful change, without secrets. The arguments are the contents of the files."""
    old, new = read_stanzas(old_config), read_stanzas(config)
    for header, options in old.items():
        if header.startswith("audit") and new.get(header) != options:
            yield (
                f"The stanza {header} would be changed or removed. If it is changed, no node can become the "
                "leader. If it is removed, the audit device and its salt are lost. Keep the stanza as it is."
            )
        if header == 'seal "static"':
            keys = [_read_key(new.get(header, {}), name, environment) for name in ("current_key", "previous_key")]
            if _read_key(options, "current_key", old_environment) not in keys:
                yield (
                    "The static seal key would be replaced, so the node could not decrypt its data. To rotate the key, "
                    "keep the installed key and its ID as previous_key and previous_key_id."
                )


def hide_secrets(config: str) -> str:
    """Return a configuration without the secrets of its seal. Another tool may have written them there."""
    return _SECRET.sub(r'\1"(hidden)"', config)


def _strip_comments(config: str) -> str:
    return _COMMENT.sub(lambda match: match[1] or "", config)


def _read_key(seal: dict[str, str], name: str, environment: str) -> tuple[str, str]:
    key = seal.get(name, "")
    if key.startswith("env://"):
        key = _read_assignments(environment).get(key.removeprefix("env://"), key)
    return seal.get(f"{name}_id", ""), key


def _read_assignments(text: str) -> dict[str, str]:
    return {name: quoted or bare for name, quoted, bare in _ASSIGNMENT.findall(text)}

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and change a server's unit, environment files, scripts and configuration. Source: systemd.syntax(7).

Each `convert` returns the new value, or None to remove the setting.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Iterable, Iterator
from typing import Optional

from ....formats import hcl
from ....formats.hcl_tokens import Scalar
from ....vault_api.configuration import SEAL_KEYWORDS, parse_environment
from .saved import Kind

Convert = Callable[[str, str], Optional[str]]
Keys = tuple[str, ...]
"""The keys and labels that lead to a value, in lowercase."""

ASSIGNMENT = re.compile(r"""((?:export +)?)(\w+)=('[^']*'|"[^"$`\\]*"|[\w@%+=:,./-]*)""")
"""A line of a script that sets a variable to a literal."""
CLUSTER_STANZAS = ("initialize", "service_registration", "cloud", "ha_storage", "ha_backend")
"""With these, a new server would initialize itself, or appear to others as a node of the old cluster."""
_SECTIONS = ("[Unit]", "[Service]", "[Install]")
_PATH = re.compile(r"(?<![\w/}.~)\]])/[\w.][\w.@+/-]*")
_SPECIFIERS = {"%t": "/run", "%S": "/var/lib", "%C": "/var/cache", "%L": "/var/log", "%E": "/etc", "%%": "%"}


def iter_paths(text: str) -> Iterator[tuple[str, str]]:
    """Yield each word that looks like an absolute path, with the text before it."""
    text = re.sub(r"\b(?:file|unix)://", "", text)
    for match in _PATH.finditer(text):
        yield match[0], text[: match.start()]


def expand_specifiers(text: str, service: str) -> str:
    """Return a value of a unit with the specifiers replaced that mean the same on each host. See systemd.unit(5)."""
    prefix, _at, instance = service.partition("@")
    values = {**_SPECIFIERS, "%n": f"{service}.service", "%N": service, "%p": prefix, "%i": instance}
    values["%d"] = f"/run/credentials/{service}.service"
    return re.sub("%.", lambda match: values.get(match[0], match[0]), text)


def is_seal_stanza(keys: Keys) -> bool:
    """Return whether a part of the configuration is useless without the seal key."""
    return keys[0] in (*SEAL_KEYWORDS, "entropy", "enable_multiseal") or keys[:2] == ("plugin", "kms")


def list_lines(text: str, comments: str = "#") -> list[str]:
    """Return the lines that are no comments. A continued line is one line."""
    lines = [line for line in map(str.strip, text.split("\n")) if not line.startswith(tuple(comments))]
    joined = "\n".join(lines).replace("\\\n", " ")
    return [line for line in joined.split("\n") if line]


def iter_directives(text: str) -> Iterator[tuple[str, str]]:
    """Yield the settings of a unit that systemd can use. The header of a section is a name without a value."""
    section = ""
    for line in list_lines(text, "#;"):
        name, equals, value = map(str.strip, line.partition("="))
        if line.startswith("["):
            section = line
        is_directive = equals and re.fullmatch(r"[A-Z]+[a-z][A-Za-z]*", name)
        if section in _SECTIONS and (is_directive or line == section):
            yield name, value


def format_unit(directives: Iterable[tuple[str, str | None]]) -> str:
    """Return a unit with the directives that have a value."""
    lines = [f"\n{name}" if name in _SECTIONS else f"{name}={value}" for name, value in directives if value is not None]
    return "\n".join(lines).lstrip() + "\n"


def map_directives(text: str, convert: Convert) -> str:
    """Return a unit with converted directives, except for its variables."""
    return format_unit(
        (name, convert(name, value) if value and name != "Environment" else value)
        for name, value in iter_directives(text)
    )


def map_variables(kind: Kind, text: str, convert: Convert) -> str:
    """Return a unit, a script or an environment file with converted variables. Raises ValueError for an open quote."""
    if kind == "unit":
        return format_unit(_map_unit_variables(text, convert))
    if kind == "script":
        return "\n".join(_map_assignment(line, convert) for line in text.split("\n"))
    lines = []
    for name, old in parse_environment(text).items():
        if (value := convert(name, old)) is not None:
            escaped = re.sub(r'(["\\$`])', r"\\\1", value)
            lines.append(f'{name}="{escaped}"\n')
    return "".join(lines)


def _map_unit_variables(text: str, convert: Convert) -> Iterator[tuple[str, str]]:
    for directive, assignments in iter_directives(text):
        if directive != "Environment" or not assignments:
            yield directive, assignments
            continue
        for assignment in shlex.split(assignments):
            name, equals, old = assignment.partition("=")
            if equals and name.isidentifier() and (value := convert(name, old)) is not None:
                yield directive, json.dumps(f"{name}={value}", ensure_ascii=False)


def _map_assignment(line: str, convert: Convert) -> str:
    match = ASSIGNMENT.fullmatch(line.strip())
    if not match:
        return line
    export, name, quoted = match.groups()
    value = convert(name, "".join(shlex.split(quoted)))
    return f"unset {name}" if value is None else f"{export}{name}={shlex.quote(value)}"


def map_options(
    items: Iterable[hcl.Item], convert: Callable[[Keys, Scalar], Scalar | None], parents: Keys = ()
) -> list[hcl.Item]:
    """Return the items of a configuration with converted values. A repeated key stays repeated."""

    def visit(node: hcl.Node, keys: Keys) -> hcl.Node | None:
        if isinstance(node, hcl.Literal):
            value = convert(keys, node.value)
            return None if value is None else node._replace(value=value)
        if isinstance(node, hcl.Array):
            return node._replace(values=[new for old in node.values if (new := visit(old, keys))])
        return node._replace(items=map_options(node.items, convert, keys))

    nodes = [(item, visit(item.value, (*parents, *map(str.lower, item.keys)))) for item in items]
    return [item._replace(value=node) for item, node in nodes if node]


def format_config(items: Iterable[hcl.Item]) -> str:
    """Return indented HCL. It is never empty, because the units of the packages do not start with an empty file."""
    lines, depth = [], 0
    for line in "".join(map(hcl.format_item, items)).split("\n"):
        depth -= line.startswith("}")
        lines.append("  " * depth + line)
        depth += line.endswith("{")
    return "\n".join(lines) or "\n"

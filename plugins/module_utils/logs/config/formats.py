# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the sections of a Fluent Bit configuration in its two file formats, YAML and classic."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

from ...base.errors import LogsError

PARSERS_FILE = "custodes-parsers.conf"
"""Parser file for the classic format, stored next to the configuration. The package has its own parsers.conf."""

Section = dict[str, Any]
"""One input, filter, output or parser, with Fluent Bit's own option names. A list repeats an option."""


def _format_scalar(value: Any) -> str:
    if isinstance(value, list):
        return f"[{', '.join(map(_format_scalar, value))}]"
    if isinstance(value, int):
        return str(value)
    text = str(value)
    if "\n" in text or "\0" in text:
        raise LogsError(f"A log pipeline option has more than one line: {text!r:.60}.")
    return "'" + text.replace("'", "''") + "'"


def render_yaml(sections: Mapping[str, Any]) -> str:
    def entries(section_list: Iterable[Section], indent: str) -> list[str]:
        lines = []
        for section in section_list:
            first, *rest = (f"{name}: {_format_scalar(value)}" for name, value in section.items())
            lines += [f"{indent}- {first}", *(f"{indent}  {line}" for line in rest)]
        return lines

    lines = ["service:", *(f"  {name}: {_format_scalar(value)}" for name, value in sections["service"].items())]
    if sections["parsers"]:
        lines += ["parsers:", *entries(sections["parsers"], "  ")]
    lines.append("pipeline:")
    for name in ("inputs", "filters", "outputs"):
        if sections[name]:
            lines += [f"  {name}:", *entries(sections[name], "    ")]
    return "\n".join(lines) + "\n"


def render_block(name: str, section: Section) -> str:
    for value in section.values():
        _format_scalar(value)
    width = max(map(len, section))
    pairs = [(key, item) for key, value in section.items() for item in (value if isinstance(value, list) else [value])]
    return "\n".join([f"[{name}]", *(f"    {key.ljust(width)} {item}" for key, item in pairs)]) + "\n"


def render_classic(sections: Mapping[str, Any]) -> str:
    parsers_file = {"parsers_file": PARSERS_FILE} if sections["parsers"] else {}
    blocks = [render_block("SERVICE", {**sections["service"], **parsers_file})]
    for kind, name in (("inputs", "INPUT"), ("filters", "FILTER"), ("outputs", "OUTPUT")):
        blocks += [render_block(name, section) for section in sections[kind]]
    return "\n".join(blocks)


def parse_sections(text: str, kind: str) -> list[Section]:
    """Return the "inputs" or the "outputs" in a result of render_yaml() or render_classic().

    Each value is a string or a list of them.
    """
    blocks = _split_classic(text, kind) if text.startswith("[SERVICE]") else _split_yaml(text, kind)
    sections = []
    for pairs in blocks:
        values = {name: [value for other, value in pairs if other == name] for name, _value in pairs}
        sections.append({name: items if len(items) > 1 else items[0] for name, items in values.items()})
    return sections


def _split_classic(text: str, kind: str) -> list[list[tuple[str, str]]]:
    heading = kind.removesuffix("s").upper()
    blocks = re.findall(rf"(?m)^\[{heading}\]\n((?: .*\n)*)", text)
    return [re.findall(r"(?m)^    (\S+) +(.*)", block) for block in blocks]


def _split_yaml(text: str, kind: str) -> list[list[tuple[str, str]]]:
    entries = re.split(r"\n  \w", text.partition(f"\n  {kind}:")[2])[0]
    return [
        [
            (name, quoted.replace("''", "'") or number)
            for name, value in re.findall(r"(?m)^ *([^\s:]+): (.*)", block)
            for quoted, number in re.findall(r"'((?:[^']|'')*)'|(\d+)", value)
        ]
        for block in entries.split("\n    - ")[1:]
    ]

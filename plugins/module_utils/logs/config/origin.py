# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the host in each record of a file, and keep the content of a line from naming another origin.

The operator's filters can turn the keys of a line into fields. With `reserve_data`, a parser keeps the fields that the
input has set, such as `file`, and they win over the line's keys. The filters here cover the fields that it has not set.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ...report.risks import Risk
from . import snippet
from .formats import Section
from .inputs import TAILED

_HOST_FIELDS = ("hostname", "HOSTNAME", "_HOSTNAME")
_LOKI_LABELS = ("namespace", "pod", "container")


def build_filters(kinds: Collection[Any], own: Mapping[str, Any], hostname: str) -> list[Section]:
    """Return the filters that follow those of the snippet `own`. Records of the other inputs have their origin."""
    # Only with a containers input do these fields select a stream in Loki.
    labels = _LOKI_LABELS if "containers" in kinds else ()
    foreign_fields = {
        "containers": _HOST_FIELDS,
        "files": (*_HOST_FIELDS, *labels),
        "journal": ("hostname", "_HOSTNAME", *labels),
        "syslog": labels,
    }
    renames = [_build_rename(kind, names, own) for kind, names in foreign_fields.items() if kind in kinds]
    additions: list[Section] = [
        {"name": "modify", "match": kind, "add": f"hostname {hostname}"} for kind in TAILED if kind in kinds
    ]
    return [*(section for section in renames if section["hard_rename"] and own.get("filters")), *additions]


def _build_rename(kind: str, names: Iterable[str], own: Mapping[str, Any]) -> Section:
    rules = [f"{name} untrusted_{name}" for name in names if not _is_set_by_operator(name, own)]
    return {"name": "modify", "alias": f"origin-{kind}", "match": kind, "hard_rename": rules}


def _is_set_by_operator(field: str, own: Mapping[str, Any]) -> bool:
    """Return whether the snippet creates this field by its name, as for files that a relay wrote for other hosts."""
    if any(f"(?<{field}>" in str(parser.get("regex")) for parser in snippet.build_sections(own, "parsers")):
        return True
    for section in snippet.build_sections(own, "filters"):
        for option, value in section.items():
            if any(_creates(option, text, field) for text in (value if isinstance(value, list) else [value])):
                return True
    return False


def _creates(option: str, text: str, field: str) -> bool:
    words = text.split()
    if option in ("add", "set", "record"):
        return words[0] == field
    if option in ("rename", "hard_rename", "copy", "hard_copy"):
        return words[-1] == field
    return option == "code" and re.search(rf"\b{field}\W*=[^=]", text) is not None


def list_risks(own: Mapping[str, Any]) -> list[Risk]:
    """Return a risk for each parser filter that replaces all fields of a record with the keys of its line."""
    formats = {parser["name"]: parser.get("format") for parser in snippet.build_sections(own, "parsers")}
    risks = []
    for section in snippet.build_sections(own, "filters"):
        used = section.get("parser", [])
        names = used if isinstance(used, list) else [used]
        line_chooses_keys = any(formats.get(name, "regex") != "regex" for name in names)
        keeps_fields = str(section.get("reserve_data")).lower() in ("true", "on", "yes")
        if line_chooses_keys and not keeps_fields:
            text = (
                f"The filter {section['alias']} drops the fields that name the origin of a line, such as file, pod and "
                "SYSTEMD_UNIT. A line can then set them itself."
            )
            risks.append(Risk(f"forged_origin:{section['alias']}", text))
    return risks

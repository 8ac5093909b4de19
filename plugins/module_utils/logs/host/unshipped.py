# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the settings of a host that keep lines from Fluent Bit, although an input seems to cover them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import read_regular
from ...base.text import join_names
from ...base.untrusted import MAX_BYTES
from ...report.model import Fix
from ...report.risks import Risk
from ..config.inputs import UNREADABLE

_UNIT_DIRECTORIES = (
    "etc/systemd/system",
    "run/systemd/system",
    "usr/local/lib/systemd/system",
    "usr/lib/systemd/system",
)
"""In the order of their precedence."""
_NAMESPACE = re.compile(r"(?m)^[ \t]*LogNamespace[ \t]*=[ \t]*(\S*)")


def list_risks(options: Mapping[str, Any], root: Optional[str]) -> Iterator[Risk]:
    """Return the risks of the options of rotation.exclude_rotated(). `root` is used as "/", and is None for pods."""
    for spec in options["inputs"]:
        for rule, names in spec.get("rules", ()):
            pattern = rule.pattern.removeprefix((root or "").rstrip("/"))
            is_unreadable = any(fnmatchcase(name, ending) for name in names for ending in UNREADABLE)
            if "copytruncate" in rule.directives:
                text = (
                    f"logrotate rotates {pattern!r:.200} with copytruncate. A line that is written between the copy "
                    "and the truncation can be lost."
                )
                yield Risk("copytruncate", text, Fix("Use create instead, and make the program reopen its log file."))
            if is_unreadable and "delaycompress" not in rule.directives and not rule.keeps_lines():
                text = (
                    f"logrotate compresses {pattern!r:.200} immediately, in a format that Fluent Bit cannot read. A "
                    "rotation while Fluent Bit is down loses the unread lines."
                )
                yield Risk("unreadable_rotation", text, Fix("Add delaycompress to the rule."))
    if root is not None and any(spec["type"] == "journal" for spec in options["inputs"]):
        for namespace, units in sorted(_find_namespaces(Path(root)).items()):
            text = (
                f"The journal input does not read the journal namespace {namespace!r:.100}, so Fluent Bit ships no "
                f"line of {join_names(units):.500}."
            )
            advice = "Remove LogNamespace= and restart the unit, or let it write to a file that an input reads."
            yield Risk(f"journal_namespace:{namespace}", text, Fix(advice))


def _find_namespaces(root: Path) -> dict[str, list[str]]:
    """Return the units by their LogNamespace=."""
    files: dict[tuple[str, str], Path] = {}
    for directory in (root / name for name in _UNIT_DIRECTORIES):
        for path in directory.glob("*.service"):
            files.setdefault((path.name, ""), path)
        for path in directory.glob("*.d/*.conf"):
            files.setdefault((path.parent.stem, path.name), path)
    by_unit = {}
    # A drop-in overrides its unit, and the drop-ins before it.
    for (unit, _drop_in), path in sorted(files.items()):
        with suppress(OSError):
            for namespace in _NAMESPACE.findall(
                read_regular(os.path.realpath(path), MAX_BYTES).decode(errors="replace")
            ):
                by_unit[unit] = namespace
    units: dict[str, list[str]] = {}
    for unit, namespace in by_unit.items():
        if namespace and "%" not in namespace:
            units.setdefault(namespace, []).append(unit)
    # This also covers a name with a specifier, and a transient unit.
    for socket in root.glob("run/systemd/journal.*/socket"):
        units.setdefault(socket.parent.name.removeprefix("journal."), ["its units"])
    return units

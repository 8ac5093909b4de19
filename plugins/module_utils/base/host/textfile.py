# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write metrics to a file for node_exporter's textfile collector.

Source of the format: Prometheus' documentation, "Exposition formats".
"""

from __future__ import annotations

import errno
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..disk.files import Name, new_file
from ..disk.paths import open_file
from ..errors import FileError

Family = tuple[str, str, Sequence[tuple[Mapping[str, str], Any]]]
"""A metric family: its name without the prefix, its help text, and its samples as (labels, value) pairs."""


def render_gauges(prefix: str, families: Iterable[Family]) -> str:
    """Return the content of the file. Omit samples with the value None, and families that are then empty."""
    lines: list[str] = []
    for name, text, samples in families:
        metrics = [
            f"{prefix}{name}{_format_labels(labels)} {float(value):.17g}"
            for labels, value in samples
            if value is not None
        ]
        if metrics:
            lines += [f"# HELP {prefix}{name} {text}", f"# TYPE {prefix}{name} gauge", *metrics]
    return "\n".join(lines) + "\n"


def write(path: Name, text: str) -> None:
    """Replace the file and make it world-readable for the exporter. The file contains no secrets.

    The file is not synced to disk, because the next run replaces it. A full disk has no room for a second file, so the
    old one is then overwritten. Otherwise it would keep showing the last good result.

    Raises FileError.
    """
    try:
        with new_file(path, sync=False) as file:
            os.fchmod(file.fileno(), 0o644)
            file.write(text.encode())
    except FileError as error:
        is_full = getattr(error.__cause__, "errno", 0) in (errno.ENOSPC, errno.EDQUOT)
        if not is_full or not _overwrite(path, text):
            raise


def _overwrite(path: Name, text: str) -> bool:
    try:
        with os.fdopen(open_file(path, os.O_WRONLY, own=True), "wb") as file:
            file.write(text.encode())
            file.truncate()
    except OSError:
        return False
    return True


def _format_labels(labels: Mapping[str, str]) -> str:
    return "{" + ",".join(f'{name}="{_escape(value)}"' for name, value in labels.items()) + "}" if labels else ""


def _escape(label: str) -> str:
    return label.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")

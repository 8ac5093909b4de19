# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what a running server depends on, although none of its own files may name it. Source: proc(5)."""

from __future__ import annotations

import glob
import os
import re
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ....base.host.units import Unit
from ....logs.host import logrotate
from .paths import Reference, Use

_LOCAL_UNITS = "/etc/systemd/system"
_SYSTEM_LIBRARY = re.compile(r"(?:/usr)?/lib(?:64)?(?:/\w+-linux-\w+)?/(?:[^/]+|(?:gconv|locale)/.+)")
_SYSTEM_UNITS = ("systemd-", "custodes-", "dbus", "network", "NetworkManager")

OWN_SHIPPER, SCANNER = "fluent-bit.service", "custodes-detection.timer"
EXPORTER = "prometheus-node-exporter.service"
OTHER_SHIPPERS = tuple(f"{name}.service" for name in ("alloy", "filebeat", "fluentd", "promtail", "td-agent", "vector"))


def iter_held_files(pid: int) -> Iterator[Reference]:
    """Yield the files that a process has open or mapped. Raises OSError."""
    process, origin = Path("/proc", str(pid)), "the running server"
    uses = {}
    for line in os.fsdecode((process / "maps").read_bytes()).splitlines():
        path = line.split(maxsplit=5)[-1]
        if not _SYSTEM_LIBRARY.fullmatch(path):
            uses[path] = Use.UNKNOWN
    for handle in (process / "fd").iterdir():
        with suppress(FileNotFoundError):
            # The mode of the link shows how the file was opened. A file that is only written is a log.
            is_read = handle.lstat().st_mode & stat.S_IRUSR
            uses[str(handle.readlink())] = Use.UNKNOWN if is_read else Use.OUTPUT
    uses.pop(str((process / "exe").readlink()), None)
    for path in sorted(uses):
        if os.path.isabs(path) and os.path.exists(path):
            yield Reference(path, origin, uses[path])


def list_other_units(server: Unit) -> list[str]:
    """Return the units that may prepare the server's start."""
    units = set(server.list_words("Requires", "Requisite", "BindsTo", "Wants"))
    for unit in server.list_words("After"):
        # An order alone counts only for the operator's own units. A link is the alias of a package's unit.
        file = Path(_LOCAL_UNITS, unit)
        if file.is_file() and not file.is_symlink():
            units.add(unit)
    working = [unit for unit in units if unit.endswith((".service", ".socket", ".path", ".timer"))]
    return sorted(unit for unit in working if not unit.startswith(_SYSTEM_UNITS))


def list_companions() -> list[str]:
    """Return the enabled units that ship the logs of this host, scan it or measure it. A new host has none of them."""
    units = [OWN_SHIPPER, *OTHER_SHIPPERS, SCANNER, EXPORTER]
    return [unit for unit in units if glob.glob(f"{_LOCAL_UNITS}/*.wants/{unit}")]


def is_rotated(log: str) -> bool:
    """Return whether logrotate names a file, or whether an earlier part is beside it."""
    if glob.glob(f"{glob.escape(log)}[.-][0-9]*"):
        return True
    configuration = logrotate.Configuration("")
    configuration.include_directory()
    return any(rule.covers(log) for rule in configuration.rules)

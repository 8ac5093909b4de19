# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the process of a Prometheus server on this host. Source of the formats: proc(5)."""

from __future__ import annotations

import os
import re
import signal
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.disk.service_paths import is_exposed
from ...base.errors import AlertingError, FileError


def send_reload_signal(flags: Mapping[str, Any], check_mode: bool = False) -> None:
    """Send SIGHUP to the Prometheus with these flags, or only check the permission. Raises AlertingError."""
    pid = find_process(flags)
    advice = "Prometheus was not reloaded. Set monitoring_rules_reload to service or http."
    if not pid:
        raise AlertingError(f"Cannot send SIGHUP: no single process outside of a container is this server. {advice}")
    try:
        os.kill(pid, 0 if check_mode else signal.SIGHUP)
    except OSError as error:
        raise AlertingError(f"Cannot send SIGHUP to the process {pid}: {error.strerror}. {advice}") from error


def find_process(flags: Mapping[str, Any]) -> int | None:
    """Return the ID of the only Prometheus that has these flags and does not run in a container."""
    matches = []
    for directory in Path("/proc").glob("[0-9]*"):
        # A process can end at any time.
        with suppress(OSError):
            is_prometheus = (directory / "comm").read_bytes() == b"prometheus\n"
            if (
                is_prometheus
                and _has_flags(directory, flags)
                and _read_root(directory) == _read_root(Path("/proc/self"))
            ):
                matches.append(int(directory.name))
    return matches[0] if len(matches) == 1 else None


def find_promtool(pid: int) -> str:
    """Return the promtool beside the server's program, as in the release archive, unless another user controls it."""
    with suppress(OSError, FileError):
        path = Path(f"/proc/{pid}/exe").readlink().with_name("promtool")
        status = path.stat()
        if status.st_uid in (0, os.geteuid()) and not status.st_mode & 0o022 and not is_exposed(str(path)):
            return str(path)
    return ""


def _has_flags(directory: Path, flags: Mapping[str, Any]) -> bool:
    command = os.fsdecode((directory / "cmdline").read_bytes())
    given = dict(re.findall(r"\0--([\w.-]+)[=\0](?!--)([^\0]*)", command))
    # Debian's program has another default for the configuration.
    defaults = {"web.listen-address": "0.0.0.0:9090", "config.file": flags.get("config.file")}
    return all(given.get(name, default) in _spell(flags.get(name)) for name, default in defaults.items())


def _spell(value: object) -> tuple[str, str]:
    """Return a flag as reported, and without the brackets around a flag that can be repeated."""
    return str(value), str(value).removeprefix("[").removesuffix("]")


def _read_root(directory: Path) -> list[bytes]:
    """Return the device and the directory that a process has as its root."""
    mounts = [line.split() for line in (directory / "mountinfo").read_bytes().splitlines()]
    roots = [fields[2:4] for fields in mounts if fields[4] == b"/"]
    return roots[-1] if roots else []

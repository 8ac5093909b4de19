# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let fapolicyd trust the programs of a rebuilt server. Its default rules deny a program that no package owns."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable

from ....base.disk import service_paths
from ....base.disk.owned_files import Content
from ..server.saved import Entry, select

TRUST_FILE = "/etc/fapolicyd/trust.d/custodes-server"
_PIPE = "/run/fapolicyd/fapolicyd.fifo"


def is_running() -> bool:
    """Return whether the daemon has its pipe for updates."""
    return os.path.exists(_PIPE)


def trust(entries: Iterable[Entry], require: Callable[..., None]) -> None:
    """Trust exactly the saved content of each program. `require` runs a program. Raises FileError and ServiceError."""
    programs = [entry for entry in select(entries, "large") if entry["machine"]]
    lines = [f"{os.path.realpath(one['path'])} {one['size']} {one['sha256']}\n" for one in programs]
    service_paths.put(TRUST_FILE, Content("".join(lines).encode(), 0o644))
    require("fapolicyd-cli", "--update")

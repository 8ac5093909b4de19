# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the defaults that differ between releases. An installation keeps the earlier defaults that it uses."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.disk.files import read_regular
from ...base.untrusted import MAX_BYTES


class Defaults(NamedTuple):
    """The directory of the local file, and the size of each queue in bytes."""

    local_directory: str
    queue_max_bytes: int


CURRENT = Defaults("/var/lib/fluent-bit/local", 3_000_000_000)
EARLIER = Defaults("/var/log/fluent-bit-buffer", 5_000_000_000)

# The local file's output, in either format. Unlike a backend, it has no queue size of its own.
_LOCAL_OUTPUT = re.compile(
    r"(?m)^ +path:? +'?(.*?)'?\n +file:? +'?all\.log'?\n(?:.*\n)*? +storage\.total_limit_size:? +'?(\d+)"
)


def read_installed(params: Mapping[str, Any], root: str) -> str:
    """Return the manifest or the installed configuration in either format, or "" if there is none."""
    paths = [f"{params['config_directory']}/{name}" for name in ("custodes.yaml", "custodes.conf")]
    for path in [params["manifest"]] if params["manifest"] else paths:
        with suppress(OSError):
            return read_regular(root.rstrip("/") + os.path.abspath(path), MAX_BYTES).decode(errors="replace")
    return ""


def choose(params: Mapping[str, Any], root: str) -> Defaults:
    """Return the defaults for the options `config_directory` and `manifest`. `root` is used as "/"."""
    if match := _LOCAL_OUTPUT.search(read_installed(params, root)):
        return Defaults(
            (EARLIER if match[1] == EARLIER.local_directory else CURRENT).local_directory,
            (EARLIER if int(match[2]) == EARLIER.queue_max_bytes else CURRENT).queue_max_bytes,
        )
    # An uninstallation keeps the local file and the queues.
    kept = [one for one in (CURRENT, EARLIER) if os.path.exists(f"{root.rstrip('/')}{one.local_directory}/all.log")]
    return kept[0] if kept and not params["manifest"] else CURRENT

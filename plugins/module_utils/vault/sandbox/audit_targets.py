# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files and sockets to which the audit devices of a restored node log.

A snapshot has its audit table only in encrypted form, and a node that cannot log refuses to show that table. Without a
manifest, the node's own errors are therefore the only source.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

FILE = "file"
_AUDIT_ERROR = re.compile(
    r"(?m)^\S+ \[ERROR\] (?:audit:|core: failed to (?:audit|create audit)|core: sanity check failed).*(?:\n[ \t].*)*"
)
_SOCKET = re.compile(r"dial ((?:tcp|udp|unix)\w*) (.+?): (?:connect|socket): ")
_HOST = re.compile(r"dial (\w+): lookup ([\w.-]+)")
_FILE = re.compile(r'unable to open \\*"(.+?)\\*" for writing')


class Target(NamedTuple):
    """`kind` is FILE or a ``socket_type``. `address` is a path, ``HOST:PORT``, or a host whose port is unknown."""

    kind: str
    address: str

    @classmethod
    def of_device(cls, device: Mapping[str, str]) -> Target:
        """Return the target of a device in a manifest or in a configuration."""
        if path := device.get("file_path"):
            return cls(FILE, path)
        return cls(device.get("socket_type") or "tcp", device.get("address") or "")

    def __str__(self) -> str:
        """Return the name for a message."""
        kind = FILE if self.kind == FILE else f"{self.kind} socket"
        return f"the {kind} {self.address}"


def find_failed_targets(log: str) -> list[Target]:
    """Return the targets that a server could not open, according to its log."""
    errors = "\n".join(_AUDIT_ERROR.findall(log))
    targets = [Target(FILE, path) for path in _FILE.findall(errors)]
    for pattern in (_HOST, _SOCKET):
        targets += map(Target._make, pattern.findall(errors))
    return list(dict.fromkeys(targets))

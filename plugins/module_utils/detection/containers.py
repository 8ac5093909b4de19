# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize containers by their control groups. Format reference: cgroups(7), /proc/PID/cgroup."""

from __future__ import annotations

import os
import re
from contextlib import suppress

_ID = r"[0-9a-f]{64}|[0-9a-f]{32}-[0-9]+"
_CONTAINER = (
    rf"/(?!\w*-?conmon-)(?:(?P<prefix>[\w.-]*?)-)?(?P<id>{_ID})(?:\.scope)?(?:/|$)"
    r"|/lxc(?:\.payload)?[./](?P<lxc>[^/]+)"
    r"|/machine\.slice/(?:systemd-nspawn@(?P<nspawn>[^/]+)\.service|machine-(?!qemu)(?P<machine>[^/]+)\.scope)(?:/|$)"
)


def parse_container(cgroup: str, hierarchy: str = "/sys/fs/cgroup") -> str:
    """Return the container in the text of /proc/PID/cgroup, as runtime and short ID or name, or "".

    It recognizes Docker, Podman, containerd and CRI-O (with and without Kubernetes), LXC, systemd-nspawn, and other
    runtimes whose paths contain an ID of 64 hexadecimal digits. Container monitors and virtual machines count as
    host processes. So do control groups that a user other than root can have named.
    """
    for line in cgroup.splitlines():
        path = line.split(":", 2)[-1]
        match = re.search(_CONTAINER, path)
        if not match or _is_delegated(hierarchy, path[: match.start()]):
            continue
        if match.group("id"):
            runtime = match.group("prefix") or next(
                (word for word in ("docker", "kubepods") if word in line), "container"
            )
            return f"{runtime} {match.group('id')[:12]}"
        name = match.group("lxc") or match.group("nspawn") or match.group("machine")
        return f"{'lxc' if match.group('lxc') else 'machine'} {name}"
    return ""


def _is_delegated(hierarchy: str, parent: str) -> bool:
    for mount in ("", "/unified", "/systemd"):
        with suppress(OSError):
            if os.stat(f"{hierarchy}{mount}{parent}").st_uid:
                return True
    return "/user@" in parent

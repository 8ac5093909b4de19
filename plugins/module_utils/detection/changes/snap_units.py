# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the units that snapd writes at each refresh of a snap, by their content. A name alone proves nothing.

Sources: snapd's systemd/systemd.go for the mounts, and wrappers/internal for the services, sockets and timers.
"""

from __future__ import annotations

import re
from typing import Optional

_DIRECTORY = r"/etc/systemd/(?:system|user)/(?:[\w.-]+\.wants/)?"
_MOUNT = rf"{_DIRECTORY}(?:var-lib-snapd-)?snap-((?:[a-z0-9_]|\\x2d)+)-(\d+)\.mount"
_APPLICATION = rf"{_DIRECTORY}snap\.([a-z0-9_-]+)\.[\w.-]+\.(?:service|socket|timer)"

_UNIT_NAME = r"[\w.@-]+\.target|(?:var-lib-snapd-)?snap(?:[.-][\w.\\-]+|d\.\w+\.service)|systemd-[\w-]+\.service"
_COMMON_LINE = (
    r"|\[(?:Unit|Mount|Service|Socket|Timer|Install)\]|#[\w ,.-]*|Description=[\w ,.+-]*|X-Snap\w+=[\w-]*"
    rf"|(?:After|Before|Requires|Wants|WantedBy)=(?:(?:{_UNIT_NAME})(?: |\Z))+"
)
_MOUNT_OPTION = r"nodev|ro|x-gdu\.hide|x-gvfs-hide|allow_other|context=system_u:object_r:snappy_snap_t:s0"


def is_mount(path: str) -> bool:
    """Return whether a path has the name of the mount unit for one revision of a snap, or of a link to it."""
    return bool(re.fullmatch(_MOUNT, path))


def has_mount_content(path: str, content: Optional[bytes]) -> bool:
    """Return whether a unit only mounts the revision in its name, read-only and at snapd's own place."""
    named = re.fullmatch(_MOUNT, path)
    if not named:
        return False
    snap, revision = named[1].replace("\\x2d", "-"), named[2]
    return _has_only(
        content,
        rf"What=/var/lib/snapd/snaps/{snap}_{revision}\.snap|Where=(?:/var/lib/snapd)?/snap/{snap}/{revision}"
        rf"|Type=(?:squashfs|fuse\.s(?:nap|quash)fuse)|Options=(?:(?:{_MOUNT_OPTION})(?:,|\Z))+|LazyUnmount=yes",
    )


def has_application_content(path: str, content: Optional[bytes]) -> bool:
    """Return whether a unit starts nothing but the snap in its name, through snapd."""
    named = re.fullmatch(_APPLICATION, path)
    if not named:
        return False
    snap = named[1]
    return _has_only(
        content,
        rf"Exec\w+=/usr/bin/snap run (?:--command=[\w-]+ |--timer=\"[\w:,./~-]+\" )?{snap}(?:\.[\w-]+)?"
        rf"|EnvironmentFile=-/etc/environment|(?:WorkingDirectory|ListenStream)=/var/snap/{snap}(?:/\w[\w.-]*)+"
        rf"|(?:Unit|Service)=snap\.{snap}\.[\w-]+\.service|Slice=snap\.[\w.\\-]+|OnCalendar=[\w ,.:*~/-]+"
        r"|(?:SyslogIdentifier|Restart\w*|Timeout\w+|Type|Kill\w+|RemainAfterExit|NotifyAccess|WatchdogSec|BusName"
        r"|OOMScoreAdjust|SuccessExitStatus|FileDescriptorName|SocketMode|LogNamespace)=[\w .-]+",
    )


def _has_only(content: Optional[bytes], own_line: str) -> bool:
    if not content:
        return False
    lines = content.decode(errors="replace").split("\n")
    return all(re.fullmatch(f"{own_line}|{_COMMON_LINE}", line) and not line.endswith("\\") for line in lines)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A process, and the signs of an intruder that the checks find in it."""

from __future__ import annotations

import os
import re
from typing import NamedTuple, Optional

DELETED = " (deleted)"
"""The kernel appends this text to the path of a deleted executable."""
UPDATE_SUFFIX = r"(?:\.dpkg-new|\.dpkg-tmp|;[0-9a-f]{8})"
"""dpkg and rpm rename a file with such a suffix over the old one. The kernel may show that name for the old one."""

_PROGRAMS = {
    "shell": "sh ash bash bsd-csh csh dash fish ksh mksh rbash tcsh zsh",
    "interpreter": "awk expect gawk lua luajit mawk node nodejs perl php platform-python pypy python ruby tclsh",
    "relay": "inetutils-telnet nc ncat netcat openssl socat telnet",
    "wrapper": "script",
    "filter": "cat tail tee",
    "downloader": "curl wget",
    "server": "apache caddy httpd httpd-prefork lighttpd mariadbd mongod mysqld nginx php-cgi php-fpm postgres "
    "redis-check-rdb redis-server uwsgi uwsgi-core valkey-check-rdb valkey-server",
    "runtime": "conmon containerd containerd-shim containerd-shim-runc-v crun dockerd lxc-attach lxc-start podman runc "
    "youki",
    "build tool": "cargo cmake ctest dlv gmake go make ninja",
}
_KINDS = {name: kind for kind, names in _PROGRAMS.items() for name in names.split()}


def get_program(exe: str) -> str:
    """Return the path at which the executable of a process was installed, even if an update has replaced it since.

    A file that still exists keeps its whole name, because no update has replaced it.
    """
    return re.sub(rf"{UPDATE_SUFFIX}\Z", "", exe.removesuffix(DELETED)) if exe.endswith(DELETED) else exe


def get_kind(exe: str, command: bytes = b"") -> str:
    """Return the kind of a well-known program, such as "interpreter" for /usr/bin/python3.11, or ""."""
    if is_loader(exe):
        return "wrapper"
    return _KINDS.get(get_name(exe, command), "")


def get_name(exe: str, command: bytes = b"") -> str:
    """Return the name of a program without its version, such as "python" for /usr/bin/python3.11."""
    if exe.rpartition("/")[2].startswith("busybox"):
        # BusyBox is one executable for many programs. Its first or second argument selects one.
        exe = next((os.fsdecode(word) for word in command.split(b"\0", 2)[:2] if not word.endswith(b"busybox")), "")
    return get_program(exe).rpartition("/")[2].partition(".")[0].rstrip("0123456789")


def is_loader(exe: str) -> bool:
    """Return whether the program is the dynamic loader, which runs the program that its arguments name."""
    return (name := exe.rpartition("/")[2]).startswith("ld-") and ".so" in name


class Process(NamedTuple):
    """A process. `exe` is "" if it is unreadable. Each argument in `command` ends with NUL. For `kind` see get_kind."""

    pid: str
    exe: str
    name: str
    command: bytes
    kind: str = ""

    @property
    def program(self) -> str:
        """See get_program."""
        return get_program(self.exe)

    @property
    def arguments(self) -> list[str]:
        """The first arguments, without the name of the program."""
        return os.fsdecode(self.command[:65536].rstrip(b"\0")).split("\0")[1:32]


class Sign(NamedTuple):
    """One reason to report a process.

    Attributes:
        matched: the argument, path or name that the check found. It is part of the identity of the finding.
        severity: replaces the severity of the rule.
        unless_packaged: see Finding.
        relay: ID of another process that holds the connection for this one.
    """

    rule: str
    summary: str
    matched: str = ""
    severity: Optional[str] = None
    unless_packaged: tuple[str, ...] = ()
    relay: str = ""

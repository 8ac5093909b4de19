# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the jobs in cron's files, each with the reason why cron ignores it, if there is one."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from .host import Host
from .pauses import PERIODS

_SYSTEM_TABLES = ("/etc/crontab", "/etc/cron.d/*")
_USER_TABLES = ("/var/spool/cron/crontabs/*", "/var/spool/cron/*")
_VARIABLE = re.compile(r"(\w+)[ \t]*=(.*)")
_SCHEDULE = r"(?P<quiet>-?)(?P<schedule>@\w+|[0-9*]\S*(?:\s+\S+){4})\s+"
_SYSTEM_LINE = re.compile(rf"{_SCHEDULE}(?P<user>\S+)\s+(?P<command>.+)")
_USER_LINE = re.compile(rf"{_SCHEDULE}(?P<command>.+)")
_BACKUP_SUFFIX = re.compile(r"(?:~|\.(?:bak|old|orig|dpkg-\w+|rpm\w+))$")
_RHEL_IGNORED_SUFFIXES = ("~", ".rpmsave", ".rpmorig", ".rpmnew")


@dataclass
class CronJob:
    """A line of a crontab, or a script in a directory such as /etc/cron.daily. It can contain secrets."""

    name: str
    path: str
    schedule: str
    user: str
    command: str
    variables: dict[str, str] = field(default_factory=dict)
    ignored_because: str = ""
    is_logged: bool = True
    is_script: bool = False


def list_jobs(host: Host) -> Iterator[CronJob]:
    """Yield all cron jobs that repeat."""
    for path in _list_files(host, *_SYSTEM_TABLES):
        yield from _read_table(host, path, "")
    for path in _list_files(host, *_USER_TABLES):
        yield from _read_table(host, path, os.path.basename(path))
    for period in PERIODS:
        for path in _list_files(host, f"/etc/cron.{period}/*"):
            cause = _check_name(host, path)
            if not host.is_executable(path):
                cause = "the file is not executable"
            yield CronJob(path, path, f"@{period}", "root", host.read(path), ignored_because=cause, is_script=True)


def _list_files(host: Host, *patterns: str) -> list[str]:
    """Return the files without the backups that cron ignores and whose original exists."""
    paths = [path for pattern in patterns for path in host.glob(pattern)]
    backups = [path for path in paths if _check_name(host, path) and _BACKUP_SUFFIX.search(path)]
    leftovers = [path for path in backups if _BACKUP_SUFFIX.sub("", path) in paths]
    return [path for path in paths if path not in leftovers]


def _read_table(host: Host, path: str, owner: str) -> Iterator[CronJob]:
    """Yield the jobs of a user's crontab, or without `owner` those of a system crontab."""
    text = host.read(path)
    name = f"crontab of {owner}" if owner else path
    pattern = _USER_LINE if owner else _SYSTEM_LINE
    file_cause = _check_permissions(host, path, owner)
    if not owner:
        file_cause = _check_name(host, path) or file_cause
    variables: dict[str, str] = {}
    for line in text.splitlines(keepends=True):
        if variable := _VARIABLE.fullmatch(line.strip()):
            variables[variable[1]] = variable[2].strip(" \t\"'")
        entry = pattern.fullmatch(line.strip())
        if not entry or entry["schedule"] == "@reboot":
            continue
        job = CronJob(name, path, entry["schedule"], owner or entry["user"], entry["command"], dict(variables))
        job.is_logged = not entry["quiet"]
        job.ignored_because = file_cause
        # Debian's cron rejects the whole file, and cronie only the unfinished line.
        required_text = text if host.is_debian else line
        if not required_text.endswith("\n"):
            job.ignored_because = "the file does not end with a newline"
        yield job


def _check_name(host: Host, path: str) -> str:
    name = os.path.basename(path)
    if host.is_debian and not re.fullmatch(r"[A-Za-z0-9_-]+", name):
        return "the file name has a dot, or another character than letters, digits, _ and -"
    return "the file name has the suffix of a backup" if name.endswith(_RHEL_IGNORED_SUFFIXES) else ""


def _check_permissions(host: Host, path: str, owner: str) -> str:
    status = host.stat(path)
    if status and not owner and status.st_uid != host.root_uid:
        return "root does not own the file"
    if status and status.st_mode & 0o022:
        return "the file is writable by its group or by others"
    return ""

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the journal when cron has started its jobs."""

from __future__ import annotations

import re

from .host import Host

_MAX_ENTRIES, _MAX_PREFIX = 20_000, 200
_IDENTIFIERS = ("CRON", "CROND", "cron", "crond")
_ENTRY = re.compile(r"(?m)^(\d+)\.\d+ \S+ \S+: (.*)")
_START = re.compile(r"\((\S+)\) CMD \((?:\[\d+\] )?(.*)\)")
_LOGGED_VERBATIM = re.compile(r"[^%\\\x00-\x1f\x7f-\U0010ffff]*")
"""cron cuts or escapes a command from the first other character."""


class CronJournal:
    """The newest entries of cron. They contain commands, and so can contain secrets."""

    def __init__(self, host: Host) -> None:
        argv = ["journalctl", "--quiet", "--no-pager", "--all", "--output=short-unix", f"--lines={_MAX_ENTRIES}"]
        output = host.run([*argv, *(f"--identifier={name}" for name in _IDENTIFIERS)])[1]
        entries = [(float(time), message) for time, message in _ENTRY.findall(output)]
        self.begins_at = min((time for time, _message in entries), default=0.0)
        self._starts = [
            (time, start[1], start[2].strip()) for time, message in entries if (start := _START.match(message))
        ]
        self.last_start_of_any_job = max((time for time, _user, _command in self._starts), default=0.0)

    def find_last_start(self, user: str, command: str) -> float:
        """Return when cron has last started a command, or 0."""
        prefix = _LOGGED_VERBATIM.findall(command)[0][:_MAX_PREFIX].strip()
        times = [0.0]
        for time, logged_user, logged in self._starts:
            is_same = logged == command or (prefix != command and logged.startswith(prefix))
            if logged_user == user and is_same:
                times.append(time)
        return max(times)

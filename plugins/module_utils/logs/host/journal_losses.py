# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the lines that never reached the local copy, as far as the journal knows of them."""

from __future__ import annotations

import math
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...base.errors import LogsError
from ...base.host.commands import run_program
from ...base.untrusted import load_json
from ..config.formats import Section
from ..config.inputs import UNIT
from . import namespaces

_SUPPRESSED = ("MESSAGE_ID=a596d6fe7bfa4994828e72309e95d61e", "_TRANSPORT=driver")
"""SD_MESSAGE_JOURNAL_DROPPED. Only journald can write with this transport."""
_RATE_INTERVAL = 30
"""journald's default. It reports the suppressed lines with the unit's first line after the interval."""
_DISCARDED = {
    "no available chunk": "Fluent Bit could not write to its queue, for example because the disk was full",
    "incoming data exceed limit": "Fluent Bit closed a connection, because a syslog message was too long",
    "invalid octet-counting length": "Fluent Bit discarded syslog messages with the wrong framing",
    namespaces.REMOVED: "Fluent Bit started, and the journal had removed entries that it may not have read",
}
"""Messages of Fluent Bit 5.1.1, and of its unit's script."""
_TIMEOUT = 120


class Loss(NamedTuple):
    """An event between the Unix times `earliest` and `latest`. `cause` is a sentence without its full stop."""

    earliest: float
    latest: float
    cause: str


def find(sections: Iterable[Section], start: float, end: float, root: str = "/") -> list[Loss]:
    """Return one loss for each cause between two Unix times. `root` is used as "/". Raises LogsError."""
    if not os.path.isdir(os.path.join(root, "run/systemd/journal")):
        return []
    times: dict[str, list[float]] = {}
    own_messages = [f"_SYSTEMD_UNIT={UNIT}", f"--grep={'|'.join(_DISCARDED)}"]
    for time, message in _query(own_messages, start, end):
        for cause in (cause for text, cause in _DISCARDED.items() if text in message):
            times.setdefault(cause, []).append(time)
    for section in (section for section in sections if section["name"] == "systemd"):
        journals = namespaces.find(root)
        for directory in ([], *([f"--directory={journal.directory}"] for journal in journals)):
            for time, message in _query([*directory, *_SUPPRESSED], start, end + _RATE_INTERVAL):
                unit = re.sub(r"^Suppressed \d+ messages from ", "", message)
                # Fluent Bit's own messages are not shipped.
                if unit != UNIT:
                    cause = f"journald's rate limit suppressed messages of {unit:.300}"
                    times.setdefault(cause, []).extend([time - _RATE_INTERVAL, time])
        for journal in journals:
            if not os.path.exists(journal.get_database(os.path.dirname(str(section["db"])))):
                cause = (
                    f"Fluent Bit did not read the journal namespace {journal.name}. It catches up after a restart, "
                    "which the timer of the dead-letter queue does within a minute"
                )
                times[cause] = [start, end]
    return [Loss(min(found), max(found), cause) for cause, found in times.items()]


def _query(arguments: Sequence[str], start: float, end: float) -> Iterator[tuple[float, str]]:
    """Yield the Unix time and the message of each entry."""
    period = [f"--since=@{math.floor(start)}", f"--until=@{math.ceil(end)}"]
    command = ["journalctl", "--quiet", "--output=json", "--output-fields=MESSAGE", *period, *arguments]
    result = run_program(command, timeout=_TIMEOUT)
    # If --grep matches nothing, the status is 1 without a message.
    if result.status and result.stderr:
        raise LogsError(f"Cannot search the journal for lost lines: {result.stderr.strip():.300}")
    for line in result.stdout.splitlines():
        entry = load_json(line, dict)
        yield int(entry["__REALTIME_TIMESTAMP"]) / 1e6, str(entry["MESSAGE"])

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run `custodes` on a simulated host, whose wall clock and note of a recovery are files in HOME.

The clock step is simulated: it changes only the wall clock of this process, and not that of the server.
"""

import datetime
import time
from pathlib import Path

CLOCK_STEP = 86400
_true_time = time.time


def read_clock():
    is_ahead = (Path.home() / "clock-ahead").exists()
    return _true_time() + (CLOCK_STEP if is_ahead else 0)


class SteppedDatetime(datetime.datetime):
    __slots__ = ()

    @classmethod
    def now(cls, tz=None):
        return cls.fromtimestamp(read_clock(), tz)


if __name__ == "__main__":
    time.time = read_clock
    datetime.datetime = SteppedDatetime

    from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import restore_note

    restore_note.NOTE_FILE = str(Path.home() / "restored.json")
    cli.run()

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines of progress, with a simulated clock."""

from itertools import pairwise

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base import activity
from ansible_collections.custodes.security_dr.plugins.module_utils.report.progress import ERASE, Progress


class Output:
    def __init__(self, *, is_live):
        self.now, self.writes = 0.0, []
        self.progress = Progress(lambda text: self.writes.append((self.now, text)), is_live=is_live, clock=self.clock)

    def clock(self):
        return self.now

    def wait(self, seconds):
        for _tick in range(seconds):
            self.now += 1
            self.progress.tick()

    @property
    def lines(self):
        return [" ".join(text.split()) for _time, text in self.writes if text.endswith("\n")]


def test_a_log_gets_plain_lines_and_no_silence_over_ten_seconds():
    output = Output(is_live=False)
    output.progress.begin("[4/7] Restore", is_step=True)
    output.progress.detail = "312 of 512 MiB\x1b[2J"
    output.wait(60)
    times = [time for time, _text in output.writes]
    assert max(later - earlier for earlier, later in pairwise([0, *times, 60])) <= 10
    assert output.lines[0] == "[4/7] Restore"
    assert "s 312 of 512 MiB" in output.lines[1]
    assert not any("\x1b" in text for _time, text in output.writes)


def test_a_terminal_keeps_one_line_of_a_long_step_above_its_text():
    output = Output(is_live=True)
    output.progress.begin("[4/7] Restore", is_step=True)
    output.progress.detail = "312 of 512 MiB"
    output.wait(600)
    assert "312 of 512 MiB" in output.writes[-1][1]
    output.progress.make_room()
    assert output.writes[-2][1] == ERASE
    assert output.lines == ["[4/7] Restore 600 s"]
    output.wait(5)
    output.progress.begin("", is_step=False)
    assert len(output.lines) == 1


@pytest.mark.parametrize("is_live", [False, True])
def test_only_a_slow_task_leaves_a_line(is_live):
    output = Output(is_live=is_live)
    for name, seconds in (("Quick", 1), ("Slow", 5), ("", 60)):
        output.progress.begin(name, is_step=False)
        output.wait(seconds)
    assert output.lines == ["Slow 5 s"]


def test_a_transfer_within_a_wait_shows_its_bytes_until_it_ends():
    with activity.waiting("for the store"):
        seen = [activity.describe() for _chunk in activity.count_chunks([bytes(1 << 20)] * 2, 2 << 20)]
        assert seen == ["1 of 2 MiB", "2 of 2 MiB"]
        assert activity.describe() == "waiting for the store"
    assert activity.describe() == ""

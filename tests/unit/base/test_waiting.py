# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A wait tries at least once, tries again at its time limit, and does not sleep after its last attempt."""

from itertools import count

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.waiting import poll


@pytest.mark.parametrize(("seconds", "wanted", "last"), [(-1, 9, 0), (0, 9, 0), (6, 9, 3), (6, 1, 1), (6, 0, 0)])
def test_poll(seconds, wanted, last):
    pauses = []
    value = poll(count().__next__, seconds, 2, pauses.append, lambda: sum(pauses), until=wanted.__eq__)
    assert (value, pauses) == (last, [2] * last)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The expected size counts what a store already has. A directory simulates the bucket."""

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import outlook
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores


@pytest.mark.parametrize(
    ("program", "needs_escrow", "expected"), [(9000, False, 9002 + 30), (7000, False, 16002 + 30), (9000, True, 9072)]
)
def test_the_saved_programs_and_earlier_escrow_snapshots_stay(tmp_path, program, needs_escrow, expected):
    sizes = {
        "server-files/ab-1.snap": 9002,
        "escrow/v-20270101T000000Z.snap": 30,
        "escrow/v-20270102T000000Z.snap": 40,
    }
    for name, size in sizes.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_bytes(b"x" * size)
    [store] = read_stores(str(tmp_path))
    assert outlook._count_lasting(SimpleNamespace(needs_escrow=needs_escrow), store, {program}) == expected


def test_a_small_snapshot_has_a_size():
    line = outlook._describe_size(read_stores("s3://b")[0], 3 * 2**29, 40 * 1024, has_log=False)
    assert line == "Expected size of s3://b after a year: 1.5 GiB (1610612736 bytes), with snapshots of 40.0 KiB"

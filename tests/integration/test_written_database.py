# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of bbolt accepts the databases that the collection writes, and finds their content."""

import subprocess

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import write_database
from hypothesis import given
from hypothesis import strategies as st
from lab.binaries import BBOLT, binary
from lab.databases import MEMBERS, SHAPES, make_database, make_entries, make_snapshot, shapes


def bbolt(*arguments):
    return subprocess.run([binary(BBOLT), *arguments], capture_output=True, check=False, timeout=60)


def check(directory, entries):
    path = make_database(directory, entries)
    result = bbolt("check", path)
    assert (result.returncode, result.stdout) == (0, b"OK\n"), result.stderr
    assert bbolt("keys", "--format=bytes", path, "data").stdout.decode().split() == [key for key, _value in entries]
    for key, value in entries[:: len(entries) // 3 + 1]:
        assert bbolt("get", "--format=hex", path, "data", key).stdout.decode().strip() == value.hex()


@given(shapes, st.integers(0, 1000))
def test_bbolt_accepts_random_entries(tmp_path_factory, shape, seed):
    directory = tmp_path_factory.getbasetemp() / "checked-database"
    directory.mkdir(exist_ok=True)
    check(directory, make_entries(shape, seed))


@pytest.mark.parametrize("name", SHAPES)
def test_bbolt_accepts_extreme_entries(tmp_path, name):
    check(tmp_path, make_entries(SHAPES[name]))


def test_bbolt_refuses_keys_in_the_wrong_order(tmp_path):
    path = make_database(tmp_path, [("key-1", b""), ("key-2", b"")])
    path.write_bytes(path.read_bytes().replace(b"key-1", b"key-3"))
    assert bbolt("check", path).returncode != 0


def test_a_disk_that_fills_up_leaves_no_database(tmp_path, tiny):
    snapshot, sha256 = make_snapshot(tmp_path, make_entries([(6000, 40, 1000)]))
    with pytest.raises(OSError, match="No space left"), (tiny / "vault.db").open("wb") as file:
        write_database(snapshot, sha256, MEMBERS, file)
    assert bbolt("check", tiny / "vault.db").returncode != 0

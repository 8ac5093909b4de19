# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random content for a database, and snapshots that contain it."""

import hashlib
import random

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import Member, write_database
from hypothesis import strategies as st

from .archives import write_archive

MEMBERS = [Member("vault-1", "vault-1.example.com:8201"), Member("vault-2", "[2001:db8::2]:8201")]
MAX_BYTES = 12 << 20

SHAPES = {
    "no entry": [],
    "one empty value": [(1, 8, 0)],
    "more entries than a page can count": [(70_000, 8, 0)],
    "the longest keys, for many levels of branches": [(70, 32768, 10)],
    "values of megabytes between small ones": [(3, 40, 3 << 20), (200, 40, 300)],
    "a leaf that is exactly full": [(1, 8, 16344)],
}
"""Groups of entries. Each has their count, the size of a key, and the size of a value."""

shapes = st.lists(
    st.tuples(
        st.integers(0, 3000),
        st.one_of(st.integers(8, 200), st.integers(8, 32768)),
        st.one_of(st.integers(0, 500), st.integers(0, 20_000), st.integers(0, 4 << 20)),
    ),
    max_size=3,
)


def make_entries(shape, seed=0):
    """Return sorted entries. A group is cut short, so that all fit into MAX_BYTES."""
    generator, entries = random.Random(seed), {}  # noqa: S311
    for count, key_size, value_size in shape:
        for _number in range(min(count, 1 + MAX_BYTES // len(shape) // (key_size + value_size))):
            entries[generator.randbytes(key_size).hex()[:key_size]] = generator.randbytes(value_size)
    return sorted(entries.items())


def make_snapshot(directory, entries):
    """Return the path and the checksum of a snapshot with the Raft index 4711."""
    path = directory / "source.snap"
    write_archive(path, entries, meta={"Index": 4711}, level=0)
    return path, hashlib.sha256(path.read_bytes()).hexdigest()


def make_database(directory, entries):
    """Return the path of a database that was written from a snapshot with these entries."""
    path = directory / "vault.db"
    with path.open("wb") as file:
        write_database(*make_snapshot(directory, entries), MEMBERS, file)
    return path

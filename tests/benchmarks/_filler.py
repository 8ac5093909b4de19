# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make a large snapshot in a minute. Writes through the API would take an hour for millions of entries.

The added entries are random bytes below a mount that does not exist, so no server ever decrypts them.
"""

import os
from dataclasses import replace

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import Member, write_database
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import (
    encode_entry,
    open_snapshot,
    rewrite,
)
from lab.playbook import take_snapshot


def make_key(number):
    return b"logical/filler/%012d" % number


def grow(origin, mebibytes, entry_bytes):
    """Let the first node serve alone, with this much more data."""
    count = mebibytes * 2**20 // entry_bytes
    entries = ((key, encode_entry(key, os.urandom(entry_bytes))) for key in map(make_key, range(count)))
    growth = count * len(encode_entry(make_key(0), bytes(entry_bytes)))
    cluster = origin.cluster
    grown = cluster.directory / "grown.snap"
    rewrite(open_snapshot(origin.snapshot), entries, grown, growth=growth)

    cluster.wipe_and_start_with_defaults()
    cluster.destroy()
    cluster.root_token = origin.root_token
    node = cluster.nodes[0]
    node.data.mkdir(mode=0o700)
    with os.fdopen(os.open(node.data / "vault.db", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
        write_database(grown, verify_file(grown).sha256, [Member(node.name, f"127.0.0.1:{node.cluster_port}")], file)
    grown.unlink()
    node.launch()
    cluster.wait_active()


def with_large_snapshot(origin, mebibytes, entry_bytes):
    """Return the origin with a snapshot that its server has taken of the grown data."""
    grow(origin, mebibytes, entry_bytes)
    return replace(origin, snapshot=take_snapshot(origin.cluster, origin.cluster.directory / "large"))

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The list of a store: its requests, and the warning about a directory that does not exist."""

import json
from datetime import UTC, datetime, timedelta
from unittest import mock

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import (
    describe_missing,
    summarize_stores,
)
from lab.stores import open_store


def test_only_a_directory_can_be_missing_on_this_host(tmp_path):
    directory, missing = (open_store(str(path)) for path in (tmp_path, tmp_path / "missing"))
    bucket = open_store(
        {"type": "s3", "bucket": "backups", "region": "eu-west-1", "access_key": "a", "secret_key": "b"}
    )
    for store in (directory, missing):
        store.list_snapshots()

    (warning,) = describe_missing([directory, missing, bucket])

    assert missing.label in warning


def test_a_full_list_reads_each_manifest_about_once(tmp_path):
    now, count = datetime(2027, 1, 1, tzinfo=UTC), 200
    for number in range(count):
        taken_at = now - timedelta(hours=number + 1)
        name = f"prod-{taken_at:%Y%m%dT%H%M%SZ}.snap"
        manifest = {"format": 1, "name": name, "taken_at": taken_at.isoformat(), "size": 1}
        manifest |= {"sha256": f"{number:064x}", "index": 1000 - number}
        (tmp_path / name).write_bytes(b"x")
        (tmp_path / f"{name}.json").write_text(json.dumps(manifest))
    store = open_store(str(tmp_path))
    with mock.patch.object(store, "read_manifest", wraps=store.read_manifest) as read:
        snapshots = summarize_stores([store], count, now)["snapshots"]
    assert sum(one["verified"] for one in snapshots) == count
    assert read.call_count < 2 * count

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a directory that holds the snapshots of a cron script, with real servers."""

from __future__ import annotations

import gzip
import os
import time
from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.identity import has_mount_of
from integration.test_vault_restore import _client, _read_marker, _write_marker, origin, other  # noqa: F401 - fixtures
from lab.backup import RECOVERY_ROLE, back_up
from lab.processes import wait_for

pytestmark = pytest.mark.both_products


def wait_for_next_second():
    """Wait, because names and tar headers have whole seconds."""
    second = int(time.time())
    wait_for("the next second", lambda: int(time.time()) > second)


def test_recovery_takes_the_newest_and_retention_keeps_them(origin, other, tmp_path):  # noqa: F811
    (directory := tmp_path / "snapshots").mkdir(mode=0o700)
    origin.client().sys.enable_auth_method("approle")
    origin.client().write(RECOVERY_ROLE, token_ttl="1m")
    names = [f"vault-202604{day}-020000.snap" for day in (22, 23)] + ["2026-04-24/vault.snap.gz"]
    (directory / "2026-04-24").mkdir()
    for age, name in enumerate(names):
        _write_marker(origin, name)
        before = int(time.time())
        response = origin.nodes[0].request("GET", "sys/storage/raft/snapshot", token=origin.root_token)
        (directory / name).write_bytes(gzip.compress(response.content) if ".gz" in name else response.content)
        after = time.time()
        os.utime(directory / name, (after - age * 90 * 86400,) * 2)

    found = find(directory, 3, datetime.now(timezone.utc))
    assert found.path == directory / names[-1]
    assert before <= datetime.fromisoformat(found.to_dict()["taken_at"]).timestamp() <= after + 0.5  # Go rounds.

    retention = {"max_age_days": 0, "min_count": 1}
    first = back_up(origin.client(), origin.ca_file, tmp_path, retention=retention)
    assert first.destinations[0]["pruned"] == []

    # With other nodes and another name, the restored cluster would be a copy, which prunes only its own snapshots.
    other.configure(cluster_name=origin.name)
    other.wipe_and_start()
    other.initialize(wait_voters=False)
    restore(_client(other), found.path, True, 60, 60)
    wait_for("the restored node to seal itself", other.nodes[0].client().sys.is_sealed)
    other.root_token = origin.root_token
    other.unseal_all(origin.keys[: origin.threshold])
    wait_for("an active node", lambda: other.nodes[0].request("GET", "sys/health").status_code == 200)
    assert _read_marker(other) == names[-1]
    assert has_mount_of(_client(other), found.path)

    # The first backup is later than the restored snapshot, so a lower Raft index would flag the second one.
    for _ in range(20):
        _write_marker(other, "after the recovery")
    wait_for_next_second()
    second = back_up(other.client(), other.ca_file, tmp_path, retention=retention)
    assert list(second.snapshot["abandoned"]) == [first.snapshot["name"]], second
    wait_for_next_second()
    third = back_up(other.client(), other.ca_file, tmp_path, retention=retention)
    assert third.destinations[0]["pruned"] == [second.snapshot["name"]], third
    assert {str(path.relative_to(directory)) for path in directory.rglob("*.snap*") if path.suffix != ".json"} == {
        *names,
        first.snapshot["name"],
        third.snapshot["name"],
    }

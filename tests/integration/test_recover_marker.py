# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a snapshot that the server accepts but cannot load does not count as restored."""

from __future__ import annotations

import json
import tarfile
from collections.abc import Iterator
from typing import Any

import pytest
from lab import Lab, archives
from lab.playbook import FORKED_MODULES, Origin, Playbook, make_origin


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    """A cluster with a secret that is newer than its snapshot."""
    origin = make_origin(lab, "marker", nodes=1, awskms=False, database=False)
    origin.cluster.client().write("kv1/later", value="written after the snapshot")
    yield origin
    origin.cluster.stop()


@pytest.fixture(scope="module")
def failed(origin: Origin, tmp_path_factory: pytest.TempPathFactory) -> tuple[Playbook, dict[str, Any]]:
    """Try to replace the data with a forged snapshot. Return the playbook and its record."""
    directory, client = tmp_path_factory.mktemp("marker"), origin.cluster.client()
    with tarfile.open(origin.snapshot) as archive:
        files = {item.name: file.read() for item in archive if (file := archive.extractfile(item))}
    meta = json.dumps({**json.loads(files["meta.json"]), "Version": 9}).encode()
    forged = directory / "forged.snap"
    forged.write_bytes(archives.archive(archives.members(files["state.bin"], meta)))
    playbook = origin.playbook(
        directory / "recovery",
        login=origin.seed.recovery,
        vault_recovery_confirm=client.sys.read_health_status(method="GET")["cluster_name"],
        vault_recovery_target_token=origin.root_token,
        vault_recovery_key_shares=list(origin.keys),
        vault_recovery_redundancy_timeout=0,
    )
    playbook.env = FORKED_MODULES
    finished = playbook.run(vault_recovery_snapshot=str(forged))
    assert finished.rc == 2, finished.output
    return playbook, finished.record


@pytest.mark.both_products
def test_failed_restore_of_a_live_cluster_is_reported(failed: tuple[Playbook, dict[str, Any]]) -> None:
    _playbook, record = failed
    assert "The snapshot was not restored" in record["problem"]
    assert record["restore"] is None


def test_failed_restore_can_be_repeated(origin: Origin, failed: tuple[Playbook, dict[str, Any]]) -> None:
    playbook, _record = failed
    finished = playbook.run()
    assert finished.rc == 0, finished.output
    assert not [item for item in finished.record["postcheck"]["unchecked"] if "restore" in item]
    assert origin.cluster.client().read("kv1/later") is None

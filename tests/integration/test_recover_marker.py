# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a snapshot that the server accepts but cannot load does not count as restored."""

from __future__ import annotations

import json
import tarfile
from pathlib import Path

import pytest
from lab import Lab, archives
from lab.playbook import FORKED_MODULES, make_origin

pytestmark = pytest.mark.both_products


def test_failed_restore_of_a_live_cluster_is_reported_and_can_be_repeated(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, "marker", nodes=1, awskms=False, database=False)
    client = origin.cluster.client(token=origin.root_token)
    client.write("kv1/later", value="written after the snapshot")
    with tarfile.open(origin.snapshot) as archive:
        files = {item.name: file.read() for item in archive if (file := archive.extractfile(item))}
    meta = json.dumps({**json.loads(files["meta.json"]), "Version": 9}).encode()
    forged = tmp_path / "forged.snap"
    forged.write_bytes(archives.archive(archives.members(files["state.bin"], meta)))
    playbook = origin.playbook(
        tmp_path / "recovery",
        login=origin.seed.recovery,
        vault_recovery_confirm=client.sys.read_health_status(method="GET")["cluster_name"],
        vault_recovery_target_token=origin.root_token,
        vault_recovery_key_shares=list(origin.keys),
        vault_recovery_redundancy_timeout=0,
    )
    playbook.env = FORKED_MODULES

    failed = playbook.run(vault_recovery_snapshot=str(forged))
    assert failed.rc == 2, failed.output
    assert "The snapshot was not restored" in failed.record["problem"]
    assert failed.record["restore"] is None

    finished = playbook.run()
    assert finished.rc == 0, finished.output
    assert not [item for item in finished.record["postcheck"]["unchecked"] if "restore" in item]
    assert client.read("kv1/later") is None
    origin.cluster.stop()

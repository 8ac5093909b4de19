# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a snapshot that the server accepts but cannot load does not count as restored."""

from __future__ import annotations

import json
import tarfile
from collections.abc import Iterator

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code
from lab import Lab, archives
from lab.playbook import Origin, accessors, make_origin
from lab.recovery import Recovery


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    """A cluster with a secret that is newer than its snapshot."""
    origin = make_origin(lab, "marker", nodes=1, awskms=False, database=False)
    origin.cluster.client().write("kv1/later", value="written after the snapshot")
    yield origin
    origin.cluster.stop()


@pytest.fixture(scope="module")
def failed(origin: Origin, tmp_path_factory: pytest.TempPathFactory):
    """Try to replace the data with a forged snapshot. Return the recovery, its outcome and its record."""
    directory, client = tmp_path_factory.mktemp("marker"), origin.cluster.client()
    with tarfile.open(origin.snapshot) as archive:
        files = {item.name: file.read() for item in archive if (file := archive.extractfile(item))}
    meta = json.dumps({**json.loads(files["meta.json"]), "Version": 9}).encode()
    forged = directory / "forged.snap"
    forged.write_bytes(archives.archive(archives.members(files["state.bin"], meta)))
    recovery = Recovery.of(
        origin,
        directory,
        confirm=client.sys.read_health_status(method="GET")["cluster_name"],
        # OpenBao generates no root token from key shares.
        target_token="" if origin.cluster.server.product == "Vault" else origin.root_token,
        key_shares=list(origin.keys),
    )
    outcome = recovery.run(snapshot=str(forged))
    return recovery, outcome, outcome.record


@pytest.mark.both_products
def test_failed_restore_of_a_live_cluster_is_reported_and_leaves_no_token(origin, failed):
    _recovery, outcome, record = failed
    assert (outcome.code, record["restore"]) == (Code.NOT_RESTORED, None), outcome.output
    client = origin.cluster.client()
    tokens = [client.auth.token.lookup_accessor(one)["data"] for one in accessors(origin.cluster, origin.root_token)]
    assert sum("root" in token["policies"] for token in tokens) == 1


def test_failed_restore_can_be_repeated(origin, failed):
    finished = failed[0].run()
    assert finished.rc == 0, finished.output
    assert not [item for item in finished.record["postcheck"]["unchecked"] if "restore" in item]
    assert origin.cluster.client().read("kv1/later") is None

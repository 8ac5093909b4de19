# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node in a sandbox gets written data. A program that cannot read it (**simulated**) gets an upload instead."""

import base64
import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    NodeStartError,
    RestoredNodeError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import written_data
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import check_secret
from lab.playbook import make_origin
from lab.restored import node_options, restore

pytestmark = pytest.mark.openbao

UPLOAD = "applying snapshot"


def make_seal():
    return {"static": {"current_key_id": "lab", "current_key": base64.b64encode(os.urandom(32)).decode()}}


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "sandbox-data", nodes=1, database=False, seal=make_seal())
    origin.cluster.stop()
    return origin


@pytest.fixture(params=[True, False], ids=["written", "uploaded"])
def is_written(request, monkeypatch):
    if not request.param:
        monkeypatch.setattr(written_data, "write_database", lambda *arguments: arguments[-1].write(b"unknown" * 4096))
    return request.param


@pytest.fixture
def options(lab, origin, tmp_path):
    return {**node_options(lab, origin.cluster, tmp_path / "work"), "key_shares": origin.keys, "restore_timeout": 40}


def test_the_node_serves_the_snapshot(origin, options, is_written, tmp_path):
    with restore(origin.snapshots, **options) as client:
        assert check_secret(client, origin.seed.canary).readable
        assert (UPLOAD not in (tmp_path / "work/node/server.log").read_text()) is is_written


def test_another_seal_key_fails_the_snapshot_and_an_unusable_seal_does_not(origin, options, is_written):
    other = {"current_key": make_seal()["static"]["current_key"]}
    with pytest.raises(RestoredNodeError, match="seal has the right key") as failure:
        restore(origin.snapshots, **{**options, "seal_credentials": other}).__enter__()
    assert not isinstance(failure.value, NodeStartError)
    with pytest.raises(NodeStartError):
        restore(origin.snapshots, **{**options, "seal_credentials": {"current_key": "short"}}).__enter__()


def make_escrow(origin, options, directory):
    [source] = origin.snapshots.glob("*.snap")
    store = open_store({"type": "filesystem", "path": str(directory / "escrow")})
    node = NodeOptions(**{**options, "work_directory": str(directory)})
    return escrow.run(escrow.Request(str(source), node, [store], [origin.seed.canary]), {})


def test_an_escrow_snapshot_is_made_and_opened(origin, options, is_written, tmp_path):
    assert make_escrow(origin, options, tmp_path)["canaries"][0]["readable"]


def test_the_escrow_blames_another_seal_key_and_not_the_shares(origin, options, tmp_path):
    other = {"current_key": make_seal()["static"]["current_key"]}
    with pytest.raises(RestoredNodeError, match="seal has the right key"):
        make_escrow(origin, {**options, "seal_credentials": other}, tmp_path)


def test_a_program_that_finds_no_written_data_does_not_blame_the_key_shares(lab, tmp_path, monkeypatch):
    origin = make_origin(lab, "sandbox-shamir", nodes=1, database=False, awskms=False)
    origin.cluster.stop()
    monkeypatch.setattr(written_data, "write_database", lambda *_arguments: None)
    options = node_options(lab, origin.cluster, tmp_path / "work")
    with restore(origin.snapshots, **options, key_shares=origin.keys) as client:
        assert check_secret(client, origin.seed.canary).readable

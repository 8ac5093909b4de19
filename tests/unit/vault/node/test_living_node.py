# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which deployments are refused for a node with data. The files are real, and the process is simulated."""

from __future__ import annotations

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import living_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from unit.fake_systemd import FakeSystemd

STORAGE = '# node_id = "old"\nbackend raft { retry_join {} path = "ROOT/data" node_id = "a" }\n'
TRANSIT = 'seal "transit" { token = "s3cret" }\n'


@pytest.fixture
def check(tmp_path, monkeypatch):
    (tmp_path / "data").mkdir()
    (tmp_path / "data/vault.db").touch()
    (tmp_path / "link").symlink_to("data")

    def check(installed=STORAGE, environment="", former="", running=None, data_path="data", **wanted):
        def find_server(_pid, _port):
            if running is None:
                raise RecoveryError("Cannot find the server process.")
            arguments = ["vault", "server", f"-config={tmp_path}/other.hcl"]
            return ServerProcess(os.getpid(), os.geteuid(), [os.getegid()], arguments, {}, str(tmp_path))

        monkeypatch.setattr(living_node, "find_server", find_server)
        texts = {"vault.hcl": installed, "vault.env": environment, "former.env": former, "other.hcl": running}
        for name, text in texts.items():
            if text:
                (tmp_path / name).write_text(text.replace("ROOT", str(tmp_path)))
        files = {"config_file": f"{tmp_path}/vault.hcl", "environment_file": f"{tmp_path}/vault.env"}
        files["former_environment_file"] = f"{tmp_path}/former.env"
        defaults = {"service": "vault", "port": 8200, "node_id": "a", "seal_types": ["shamir"], "protects_seal": True}
        try:
            fields = {**files, **defaults, "data_path": f"{tmp_path}/{data_path}", **wanted}
            living_node.check(FakeSystemd(), living_node.Deployment(**fields))
        except VaultConfigError as error:
            return str(error)
        return ""

    return check


@pytest.mark.parametrize(
    ("path", "is_refused"), [("data", False), ("data/", False), (".//data", False), ("link", False), ("Data", True)]
)
def test_the_data_directory_is_compared_by_identity(check, path, is_refused):
    assert ("would lose its data" in check(data_path=path)) is is_refused


@pytest.mark.parametrize(
    "node",
    [
        {"installed": STORAGE + TRANSIT},
        {"environment": "VAULT_SEAL_TYPE=transit\nVAULT_TOKEN=s3cret"},
        {"former": "VAULT_SEAL_TYPE=transit\nVAULT_TOKEN=s3cret"},
        {"running": STORAGE + TRANSIT},
    ],
    ids=["in the file", "in the environment", "former environment", "in another file of the running server"],
)
def test_a_seal_cannot_be_lost(check, node):
    refusal = check(**node)
    assert "the seal transit" in refusal
    assert "s3cret" not in refusal
    assert "the seal transit" in check(**node, seal_types=["awskms"])
    assert check(**node, seal_types=["awskms", "transit"]) == ""
    assert check(**node, protects_seal=False) == ""


def test_a_disabled_seal_can_be_removed_and_a_seal_can_be_added(check):
    assert check(STORAGE + 'seal "transit" { disabled = "true" }') == ""
    assert check(seal_types=["transit"]) == ""


def test_a_node_without_data_can_change_everything(check, tmp_path):
    (tmp_path / "data/vault.db").unlink()
    assert check(STORAGE + TRANSIT, running=STORAGE + TRANSIT, data_path="new", node_id="b") == ""


def test_the_data_of_a_running_server_with_other_files_is_not_abandoned(check):
    refusal = check("", running=STORAGE.replace("ROOT/", ""), data_path="new")
    assert "/data, and its node ID in the running server is 'a'" in refusal


def test_data_without_a_configuration_is_left_alone(check):
    assert "no Raft storage" in check("")


def test_the_id_can_be_in_the_environment_or_beside_the_data(check, tmp_path):
    assert "vault.hcl is 'b'" in check(environment="VAULT_RAFT_NODE_ID=b")
    (tmp_path / "data/node-id").write_text("generated")
    without_id = STORAGE.replace('node_id = "a"', "")
    assert "is 'generated'" in check(without_id, environment="A=1")
    assert check(without_id, node_id="generated") == ""

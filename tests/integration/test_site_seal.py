# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the seal check of a failover with real server programs. systemd and the KMS are simulated."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import seal_check as seal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.check_results import (
    FAILED,
    NOT_CHECKED,
    PASSED,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import find_server
from lab.binaries import server
from lab.cloud import Moto
from lab.vault import VaultCluster
from unit.fake_systemd import FakeSystemd, answer

pytestmark = pytest.mark.both_products


class Unit(FakeSystemd):
    """The commands of systemd for a unit that runs a node, with `variables` in ``Environment=``."""

    def __init__(self, node, text="", **variables):
        super().__init__()
        self.node, self.text, self.variables = node, text, variables

    def check(self, *key_ids):
        running = find_server(self.node.pid, self.node.port) if self.node.running else None
        checked = seal.check_seal(self, "vault", running, key_ids)
        secrets = [value for name, value in self.variables.items() if name.endswith(("KEY", "KEY_ID", "TOKEN"))]
        assert not [secret for secret in secrets if secret in str([checked, self.commands])]
        return checked["result"], checked["detail"]

    def control(self, _verb, _names):
        return Completed(0, self.text)

    def describe(self, _name):
        command = f"{server().path} server -config={self.node.config_file}"
        start = f"{{ path={server().path} ; argv[]={command} ; ignore_errors=no ; pid=0 }}"
        return {"ExecStart": start, "Environment": " ".join(map(json.dumps, map("=".join, self.variables.items())))}

    def run_other(self, command, _environment):
        properties = dict(item.split("=", 2)[1:] for item in command if item.startswith("--property="))
        environment = dict(re.findall('(.+?)="(.*)"', Path(properties["EnvironmentFile"]).read_text()))
        try:
            done = subprocess.run(
                command[command.index("--") + 1 :],
                env=environment,
                timeout=int(properties["RuntimeMaxSec"]),
                capture_output=True,
                text=True,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return Completed(1, "")
        return Completed(done.returncode, done.stdout, done.stderr)


@pytest.fixture(autouse=True)
def _allow_a_busy_machine(monkeypatch):
    monkeypatch.setattr(seal, "TIMEOUT", 60)


@pytest.fixture
def stopped(lab, request):
    return lab.cluster(f"seal-{request.node.name}", nodes=1, awskms=False, start=False)


def test_running_server_is_checked_and_not_disturbed(lab, cluster):
    assert Unit(cluster.nodes[1], **lab.moto.environment).check()[0] == PASSED
    assert cluster.nodes[1].health() in (200, 429)


def test_stopped_server_is_compared_with_the_snapshot(lab):
    cluster = lab.cluster("seal-keys", nodes=1, start=False)
    unit = Unit(cluster.nodes[0], **lab.moto.environment)
    assert unit.check(lab.moto.key_id)[0] == PASSED
    # A KMS may still allow the decryption with another key.
    assert unit.check("other")[0] == (FAILED if cluster.seal_type == "static" else NOT_CHECKED)
    assert not cluster.nodes[0].data.exists()


def test_shamir_runs_no_program(stopped):
    unit = Unit(stopped.nodes[0])
    assert unit.check()[0] == PASSED
    assert [command[0] for command in unit.commands] == ["systemctl"]
    assert unit.check("key-of-a-kms")[0] == FAILED


def test_kms_that_lacks_the_key_hangs_or_is_down(lab, tmp_path, monkeypatch):
    if not server().has_awskms:
        pytest.skip("needs the seal awskms")
    kms = Moto(tmp_path / "kms")
    kms.start()
    try:
        cluster = VaultCluster(tmp_path / "vault", lab.authority, nodes=1, kms=kms)
        unit = Unit(cluster.nodes[0], **kms.environment)
        assert unit.check()[0] == PASSED
        cluster.configure(seal={"awskms": {**cluster.seal["awskms"], "kms_key_id": "alias/deleted"}})
        result, detail = unit.check()
        assert (result, "NotFoundException" in detail) == (FAILED, True), detail
        cluster.configure(seal=cluster.seal)
        with monkeypatch.context() as patch:
            # A slow server proves nothing while its KMS answers.
            patch.setattr(seal, "TIMEOUT", 0)
            assert unit.check()[0] == NOT_CHECKED
            patch.setattr(seal, "TIMEOUT", 2)
            kms.pause()
            assert unit.check()[0] == FAILED
    finally:
        kms.kill()
    result, detail = unit.check()
    assert (result, "connection refused" in detail) == (FAILED, True), detail


def test_transit_needs_a_valid_token_and_an_unsealed_cluster(lab, stopped):
    transit = lab.cluster("seal-transit", nodes=1, awskms=False)
    transit.initialize(wait_voters=False)
    transit.client().sys.enable_secrets_engine("transit")
    transit.client().secrets.transit.create_key("seal")
    options = {"address": transit.addresses[0], "tls_ca_cert": str(transit.ca_file), "mount_path": "transit/"}
    stopped.configure(seal={"transit": {**options, "key_name": "seal"}})
    valid = Unit(stopped.nodes[0], VAULT_TOKEN=transit.root_token)
    assert valid.check("v1")[0] == PASSED
    result, detail = Unit(stopped.nodes[0], VAULT_TOKEN="a-token-that-was-revoked").check()
    assert (result, "403" in detail) == (FAILED, True), detail
    # The unit may get its token in a way that the check does not reproduce.
    assert Unit(stopped.nodes[0], "LoadCredential=token:/etc/token").check()[0] == NOT_CHECKED
    transit.client().sys.seal()
    result, detail = valid.check()
    assert (result, "503" in detail) == (FAILED, True), detail
    transit.stop()


@pytest.mark.openbao
def test_static_key_must_be_readable(stopped, tmp_path):
    stopped.configure(seal={"static": {"current_key_id": "one", "current_key": f"file://{tmp_path}/key"}})
    unit = Unit(stopped.nodes[0])
    assert unit.check()[0] == FAILED
    (tmp_path / "key").write_bytes(b"k" * 32)
    assert [unit.check(key_id)[0] for key_id in ("one", "two")] == [PASSED, FAILED]


def test_invalid_configuration_or_unit_is_not_checked(stopped):
    stopped.nodes[0].config_file.write_text('seal "awskms" {')
    assert Unit(stopped.nodes[0]).check()[0] == NOT_CHECKED
    assert seal.check_seal(answer(127, ""), "vault", None, [])["result"] == NOT_CHECKED

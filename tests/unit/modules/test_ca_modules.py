# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the ca_* modules with invalid options, and with a simulated spire-server that replays real answers."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import spire_clients
from unit.closed_port import CLOSED
from unit.modules.runner import Runner
from unit.pki.spire_replay import Replay

Capture = pytest.CaptureFixture[str]


def test_rotates_the_spire_authority(capsys: Capture, monkeypatch: pytest.MonkeyPatch) -> None:
    server, remarks = Replay(), []
    server.stopped = {0}
    server.agents[0]["x509svid_expires_at"] = "1000"
    monkeypatch.setattr(SecurityDrModule, "run_command", lambda _module, command, **_options: server(command))
    monkeypatch.setattr(SecurityDrModule, "report", lambda _module, remark: remarks.append(remark))
    monkeypatch.setattr(spire_clients, "Clients", server.clients)
    run, info = Runner(capsys, "ca_issuer", provider="spire"), Runner(capsys, "ca_issuer_info", provider="spire")
    predicted, prepared, _again, after = run.check_and_apply_twice(state="prepared")
    assert predicted["issuer"] is None
    assert (prepared["issuer"]["id"], prepared["issuer"]["state"]) == (server.new, "standby")
    assert after["issuer"] == prepared["issuer"]
    *_rest, active = run.check_and_apply_twice(state="active", name=server.new.upper())
    assert active["issuer"]["state"] == "active"
    assert server.agent_id(0) in remarks[0].text
    assert "confirm: true" in run.fails(state="retired", name=server.old)["msg"]
    assert "within 9 s" in run.fails(state="retired", name=server.old, confirm=True, spire_timeout=9)["msg"]
    assert [issuer["state"] for issuer in info()["issuers"]] == ["active", "old"]
    run.check_and_apply_twice(state="retired", name=server.old, confirm=True)
    assert [issuer["certificate"] is None for issuer in info()["issuers"]] == [False, True]


def test_missing_name_fails(capsys: Capture) -> None:
    run = Runner(capsys, "ca_issuer", provider="spire", spire_server="/nowhere/spire-server")
    assert "The name option is missing" in run.fails(state="active")["msg"]


def test_missing_program_fails(capsys: Capture) -> None:
    run = Runner(capsys, "ca_issuer_info", provider="spire", spire_server="/nowhere/spire-server")
    result = run.fails()
    assert "Cannot run /nowhere/spire-server: No such file" in result["msg"]
    assert ("spire_server option" in result["msg"], result["error_type"]) == (True, "CaError")


@pytest.mark.parametrize("name", ["ca_issuer_info", "ca_issue_probe"])
def test_step_ca_requires_certificate_verification(name: str, capsys: Capture) -> None:
    probe = {"name": "a.example.com", "provisioner": "drill", "provisioner_password": "open-sesame"}
    options = probe if name == "ca_issue_probe" else {}
    run = Runner(capsys, name, provider="step_ca", url=f"https://{CLOSED}")
    run.options.update(options)
    assert "without verifying its certificate" in run.fails(validate_certs=False)["msg"]
    assert "Check that step-ca is running" in run.fails()["msg"]
    assert "https://HOST:PORT" in run.fails(url=f"http://{CLOSED}")["msg"]
    assert "open-sesame" not in run.output

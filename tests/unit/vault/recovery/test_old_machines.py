# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which signs of life let a recovery go on with the kit's own machines. A script simulates ssh."""

import socket
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.ssh import Ssh
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import old_machines
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import Route
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.ssh_detour import Gateway, SshDetour
from unit.vault_api.fake import Answer

SILENT = "exec sleep 5"
SLOW = "sleep 1"


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.setattr(old_machines, "ANSWER_SECONDS", 0.5)

    def run(script, *, url="", timeout=10, inventory="inventory.yml"):
        program = tmp_path / "ssh"
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o700)
        monkeypatch.setattr(Route, "detour", SshDetour([Gateway("a", Ssh(str(program), [], "a", timeout))], tmp_path))
        with socket.create_server(("127.0.0.1", 0)) as silent:
            hosts = [Host("a", url or f"http://127.0.0.1:{silent.getsockname()[1]}")]
            settings = Settings(str(tmp_path), "latest", hosts=hosts, production=hosts)
            old_machines.check(replace(settings, inventories=[str(tmp_path / inventory)]), tmp_path)

    return run


@pytest.mark.parametrize(
    "script",
    [
        SILENT,
        SLOW,
        "echo 'ssh: connect to host a port 22: No route to host' >&2; exit 255",
        "echo 'ssh: Could not resolve hostname a: Name or service not known' >&2; exit 255",
        "echo 'channel 0: open failed: connect failed: No route to host' >&2; exit 255",
    ],
)
def test_machines_without_a_sign_of_life_stop_the_run(check, script):
    with pytest.raises(RecoveryError, match=r"recover-vault\.yml -i new-hosts"):
        check(script)


@pytest.mark.parametrize(
    ("script", "options"),
    [
        ("true", {}),
        (f"echo 'debug1: Remote protocol version 2.0' >&2; {SLOW}", {}),
        ("echo 'me@jump: Permission denied (keyboard-interactive).' >&2; exit 255", {}),
        (SLOW, {"timeout": 30}),
        (SILENT, {"inventory": "new-hosts"}),
    ],
    ids=["a login", "a slow login", "a jump host that asks", "a longer timeout", "another inventory"],
)
def test_the_run_goes_on(check, script, options):
    assert check(script, **options) is None


def test_a_node_that_answers_needs_no_ssh(check, vault, tmp_path):
    vault.on("GET", "sys/health", call=lambda _sent: Answer(501, {"initialized": False}))
    check(f"touch {tmp_path}/asked; {SILENT}", url="https://vault-1:8200")
    assert not (tmp_path / "asked").exists()

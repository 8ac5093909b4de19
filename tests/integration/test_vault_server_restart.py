# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that restarts by the vault_server role never overlap, regardless of the user's play and ansible.cfg."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any

import pytest
from lab import Lab
from lab.playbook import Playbook
from lab.vault import VaultCluster, VaultNode

SYSTEMCTL = """#!/bin/sh
case $1 in
show) echo LoadState=loaded; echo ActiveState=active ;;
restart) {stop}; {start} ;;
esac
"""
PYTHON = """#!/bin/sh
PATH={directory}:$PATH exec bwrap --dev-bind / / --ro-bind {directory}/units /etc/systemd/system {python} "$@"
"""
UNIT = "[Service]\nExecStart=/bin/true\n"
"""The check before a restart starts no second server for a unit that does not run the server directly."""
Nodes = tuple[Path, VaultCluster, list[Any]]
# Settings that a user's ansible.cfg may contain.
CONFIGURATION = {
    "ANSIBLE_STRATEGY": "free",
    "ANSIBLE_FORKS": "1",
    "ANSIBLE_HASH_BEHAVIOUR": "merge",
    "ANSIBLE_INJECT_FACT_VARS": "false",
}


def play(hosts: str, **keywords: Any) -> dict[str, Any]:
    """Return a play that runs the role's preflight and restarts. A refusal does not end the playbook."""
    steps = [
        {"ansible.builtin.include_role": {"name": "custodes.security_dr.vault_server", "tasks_from": step}}
        for step in ("preflight", "service", "verify")
    ]
    report_refusal = {
        "ansible.builtin.debug": {"msg": "REFUSED {{ inventory_hostname }}: {{ ansible_failed_result.msg }}"}
    }
    block = {"when": "inventory_hostname in groups['vault']", "block": steps, "rescue": [report_refusal]}
    return {"hosts": hosts, "gather_facts": False, "tasks": [block], **keywords}


@pytest.fixture
def nodes(lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Nodes]:
    """Provide an inventory with a systemctl stub per host, its cluster, and the node states at each restart."""
    cluster = lab.cluster("restarts")
    cluster.initialize(wait_voters=False)
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    cluster.wait_voters()
    inventory = json.loads(lab.inventory(cluster).read_text())
    restarts: list[Any] = []
    for (name, host), node in zip(inventory["vault"]["hosts"].items(), cluster.nodes, strict=True):
        directory = tmp_path / name
        (directory / "units").mkdir(parents=True)
        (directory / "units/vault.service").write_text(UNIT)
        commands = {verb: cluster.command(node, verb) for verb in ("stop", "start")}
        host["ansible_python_interpreter"] = str(directory / "python")
        for file, text in (
            ("systemctl", SYSTEMCTL.format(**commands)),
            ("python", PYTHON.format(directory=directory, python=sys.executable)),
        ):
            (directory / file).write_text(text)
            (directory / file).chmod(0o755)

        def stop(name: str = name, node: VaultNode = node) -> None:
            restarts.append((name, node.health(), {other.health() for other in cluster.nodes if other is not node}))
            VaultNode.stop(node)

        monkeypatch.setattr(node, "stop", stop)
    # Put a host without Vault first, because run_once chooses the first host of a play.
    inventory["a"] = {"hosts": {"a-host-without-vault": {"ansible_connection": "local"}}}
    file = tmp_path / "inventory.json"
    file.write_text(json.dumps(inventory))
    yield file, cluster, restarts
    cluster.stop()


def test_restarts_never_overlap(nodes: Nodes, tmp_path: Path) -> None:
    inventory, cluster, restarts = nodes
    (program := tmp_path / "new-version").write_text("#!/bin/sh\necho 'Vault v9.9.9, built today'\n")
    program.chmod(0o755)
    (snapshots := tmp_path / "snapshots").mkdir()
    variables = {
        "vault_server_config_directory": str(tmp_path / "vault.d"),
        "vault_server_data_path": str(tmp_path / "no-data"),
        "vault_server_auth": {"token": cluster.root_token},
        "vault_server_upgrade_snapshot_directory": str(snapshots),
        "__vault_server_program": str(program),
        # The role's module returns this if a file has changed since Vault started.
        "__vault_server_written": {"changed_paths": [], "newer_than_start": True},
        "pinned": "host_pinned",
    }

    def run(*plays: dict[str, Any], limit: str = "all") -> str:
        file = tmp_path / "plays.json"
        file.write_text(json.dumps(plays))
        result = Playbook(variables, tmp_path / "run", inventory, str(file), CONFIGURATION).run("--limit", limit)
        assert result.rc == 0, result.output
        # Ansible doubles the single quotes in messages. Undo that.
        return result.flat_output.replace("''", "'")

    output = run(play("vault"), play("vault", strategy="{{ pinned }}"))
    assert restarts == []
    for strategy, name in product(("free", "host_pinned"), ("vault-1", "vault-2", "vault-3")):
        assert f"REFUSED {name}: Cannot run on 3 hosts with the strategy '{strategy}'" in output

    # Run a batch of one host, then a batch that starts with a host that does not use the role.
    output = run(play("vault-1:a:vault", strategy="linear", serial=[1, 3], any_errors_fatal=True))
    assert "REFUSED" not in output
    assert list(snapshots.glob("*.snap"))
    assert sorted(name for name, _own, _others in restarts) == ["vault-1", "vault-2", "vault-3"]
    # Each node was a standby when it restarted, and all other nodes were available.
    assert [(own, others) for _name, own, others in restarts] == [(429, {200, 429})] * 3

    # The units report that they are active, but no node responds.
    cluster.destroy()
    restarts.clear()
    assert "neither this node nor any unsealed node responds" in run(play("vault"), limit="vault-1")
    assert restarts == []

    # Simulate a new cluster in which the other nodes are not installed yet.
    cluster.nodes[0].data.mkdir()
    cluster.nodes[0].start()
    output = run(play("vault"), limit="vault-1")
    assert "vault-1 is not initialized" in output
    assert restarts == [("vault-1", 501, {None})]

    restarts.clear()
    (tmp_path / "vault-1/units/vault.service").unlink()
    assert "Cannot restart vault, because it would not start again" in run(play("vault"), limit="vault-1")
    assert restarts == []

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test simultaneous recoveries of the same nodes, with two runs of playbooks/recover-vault.yml in two directories."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from lab import archives
from lab.playbook import Playbook
from lab.processes import wait_for


@pytest.fixture
def inventory(tmp_path: Path) -> Iterator[Path]:
    """Return an inventory of two hosts whose ports refuse connections."""
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.socket()) for _node in range(2)]
        for server in listeners:
            server.bind(("127.0.0.1", 0))
        hosts = {
            f"vault-{number}": {
                "vault_api_addr": f"https://127.0.0.1:{server.getsockname()[1]}",
                "vault_recovery_stop_command": "false",
                "vault_recovery_service": "",
                "vault_recovery_lock_path": str(tmp_path / f"lock-{number}"),
            }
            for number, server in enumerate(listeners, start=1)
        }
        host = {
            "ansible_connection": "local",
            "ansible_python_interpreter": "{{ ansible_playbook_python }}",
            "ansible_become": False,
        }
        file = tmp_path / "inventory.json"
        file.write_text(json.dumps({"vault": {"hosts": hosts, "vars": host}}))
        yield file


def controller(name: str, inventory: Path, **variables: Any) -> Playbook:
    directory = inventory.parent / name
    extra_vars = {"vault_recovery_directory": str(directory), "vault_key_shares": ["ab" * 33], **variables}
    return Playbook(extra_vars, directory, inventory, env={"USER": name, "LOGNAME": name})


def holders(inventory: Path) -> list[str]:
    """Return the user that holds the lock of each node."""
    return [json.loads(file.read_text())["user"] for file in sorted(inventory.parent.glob("lock-*/*"))]


def test_refuses_a_recovery_from_another_controller(inventory: Path, tmp_path: Path) -> None:
    snapshot = tmp_path / "prod.snap"
    snapshot.write_bytes(archives.archive())
    alice = controller("alice", inventory, vault_recovery_snapshot=str(snapshot))
    bob = controller("bob", inventory, vault_recovery_snapshot=str(snapshot))

    first = alice.start()
    wait_for("both nodes are locked", lambda: len(list(tmp_path.glob("lock-*/*"))) == 2, 120)
    first.pause()
    assert holders(inventory) == ["alice", "alice"]
    for arguments in (["--check"], []):
        refused = bob.run(*arguments)
        assert refused.rc == 2, refused.output
        assert (
            "another recovery of this cluster is in progress. It was started by alice on the controller"
            in refused.flat_output
        )
        assert f"Its lock is {tmp_path}/lock-1 on vault-1, vault-2" in refused.flat_output
        assert holders(inventory) == ["alice", "alice"]

    # The same directory is locked, too, in any time zone.
    refused_here = replace(alice, env={**alice.env, "TZ": "Asia/Tokyo"}).run()
    assert (refused_here.rc, holders(inventory)) == (2, ["alice", "alice"])
    assert f"process id {first.pid} " in refused_here.flat_output
    first.kill_all()

    (identity,) = {file.name for file in tmp_path.glob("lock-*/*")}
    assert identity in refused.flat_output
    forced = bob.run(vault_recovery_force_unlock=identity)
    assert (forced.rc, forced.record["restore"]) == (2, None)
    assert "connection refused" in forced.record["problem"]
    # The plan is refused and the recovery has changed nothing, so it has released its locks.
    assert not list(tmp_path.glob("lock-*"))

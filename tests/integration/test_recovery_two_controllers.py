# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test simultaneous recoveries of the same nodes, with two runs of playbooks/recover-vault.yml in two directories."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from lab import archives
from lab.playbook import FORKED_MODULES, Playbook

PREFLIGHT_TASK = "Check every node and plan the recovery"


@pytest.fixture
def inventory(tmp_path: Path) -> Iterator[Path]:
    """Return an inventory of two hosts whose Vault accepts connections but never answers, so the preflight hangs."""
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _node in range(2)]
        hosts = {
            f"vault-{number}": {
                "vault_api_addr": f"https://127.0.0.1:{server.getsockname()[1]}",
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
    extra_vars = {"vault_recovery_directory": str(directory), "vault_recovery_key_shares": ["a"], **variables}
    return Playbook(extra_vars, directory, inventory, env={**FORKED_MODULES, "USER": name, "LOGNAME": name})


def holders(inventory: Path) -> list[str]:
    """Return the user that holds the lock of each node."""
    return [json.loads(file.read_text())["user"] for file in sorted(inventory.parent.glob("lock-*/*"))]


def test_refuses_a_recovery_from_another_controller(inventory: Path, tmp_path: Path) -> None:
    snapshot = tmp_path / "prod.snap"
    snapshot.write_bytes(archives.archive())
    alice = controller("alice", inventory, vault_recovery_snapshot=str(snapshot))
    # This recovery fails in its first step, because the snapshot does not exist.
    bob = controller("bob", inventory, vault_recovery_snapshot=str(tmp_path / "none.snap"))

    first = alice.start()
    first.wait_for_task(PREFLIGHT_TASK)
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
        assert "Find the newest valid snapshot" not in refused.output
        assert holders(inventory) == ["alice", "alice"]

    # A killed recovery can continue in the same directory.
    first.kill_all()
    second = alice.start()
    second.wait_for_task(PREFLIGHT_TASK)
    second.kill_all()

    (identity,) = {file.name for file in tmp_path.glob("lock-*/*")}
    assert f"set vault_recovery_force_unlock to the ID of its lock, {identity}." in refused.flat_output
    forced = bob.run(vault_recovery_force_unlock=identity)
    assert "none.snap" in forced.record["problem"]
    # The recovery has changed nothing, so it has released its locks.
    assert not list(tmp_path.glob("lock-*"))

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks before an ephemeral Vault starts, the environment of its processes, and the cleanup."""

from __future__ import annotations

import fcntl
import json
import os
import signal
import socket
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    EscrowError,
    FileError,
    RestoredNodeError,
    SnapshotError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.escrow import (
    check_isolation,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import node, workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import manifest_path
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal
from lab.archives import archive, write_archive
from lab.stores import open_store
from unit.vault.backup.world import MemoryStore


class FakeConnection:
    """A stubbed connection."""

    def close(self) -> None:
        """Do nothing."""


class StubSandbox:
    """Runs the tests' shell scripts without isolation. The integration tests use the real sandbox."""

    home, create_socket = "/nonexistent", socket.socket
    needs_restart = False

    def __init__(self, _stack: object, directory: Path, *_access: object) -> None:
        directory.mkdir()

    def discard_audit_logs(self, _devices: object) -> None:
        """Do nothing."""

    def provide(self, _targets: object) -> None:
        """Do nothing."""

    def build_command(self, binary: str, _configs: object) -> tuple[list[str], list[int]]:
        return [binary], []


@pytest.fixture(autouse=True)
def _stub_sandbox(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(escrow, "find_obstacle", lambda: "")
    monkeypatch.setattr(node, "Sandbox", StubSandbox)


def make_connector(*reachable_addresses: tuple[str, int]) -> Callable[..., FakeConnection]:
    def connect(address: tuple[str, int], timeout: float) -> FakeConnection:
        assert timeout == 3.0
        if address not in reachable_addresses:
            raise ConnectionRefusedError
        return FakeConnection()

    return connect


class TestIsolation:
    def test_accepts_an_isolated_host(self) -> None:
        check_isolation(["db:5432", "[fd00::1]:5432"], 3.0, make_connector())
        check_isolation([], 3.0, make_connector())

    def test_refuses_a_host_that_is_not_isolated(self) -> None:
        with pytest.raises(EscrowError, match=r"^This host can reach db:5432, \[fd00::1\]:3306: "):
            check_isolation(["db:5432", "x:1", "[fd00::1]:3306"], 3.0, make_connector(("db", 5432), ("fd00::1", 3306)))

    @pytest.mark.parametrize("target", ["db", "db:", ":5432", "db:0", "db:65536", "http://db:5432x"])
    def test_refuses_an_invalid_target(self, target: str) -> None:
        with pytest.raises(EscrowError, match="is not HOST:PORT"):
            check_isolation([target], 3.0, make_connector())


def test_the_operators_vault_variables_do_not_reach_the_seal() -> None:
    environ = {"TRANSIT_WRAPPER_KEY_NAME": "key", "VAULT_TOKEN": "mine", "VAULT_LICENSE_PATH": "/l"}
    seal = escrow.Migration(NodeOptions(), "transit", {}, Path(), environ)._resolve_seal()
    assert (seal.options, seal.node_environment) == ({"key_name": "key"}, {"VAULT_LICENSE_PATH": "/l"})


# ---- the work directory


def test_the_work_directory_is_private_and_is_removed(tmp_path: Path) -> None:
    with workspace.temporary_directory(tmp_path) as directory:
        assert directory.stat().st_mode & 0o777 == 0o700
        (directory / "data").write_text("x")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_removes_the_work_directory(tmp_path: Path, number: signal.Signals) -> None:
    before = signal.getsignal(number)
    with pytest.raises(SystemExit), workspace.temporary_directory(tmp_path):
        signal.raise_signal(number)
    assert list(tmp_path.iterdir()) == []
    assert signal.getsignal(number) == before


def test_the_directory_of_a_killed_run_is_removed_but_an_active_one_is_kept(tmp_path: Path) -> None:
    stale_directory, active_directory = (
        tmp_path / f"{workspace.ESCROW_PREFIX}left",
        tmp_path / f"{workspace.ESCROW_PREFIX}used",
    )
    for directory in (stale_directory, active_directory):
        directory.mkdir()
        (directory / "lock").touch()
    with (active_directory / "lock").open("rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with workspace.temporary_directory(tmp_path):
            assert (stale_directory.exists(), active_directory.exists()) == (False, True)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give directories to another user")
def test_files_of_another_user_are_not_opened(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Merely opening another user's file in /tmp can do harm, for example if it is a tape device."""
    tmp_path.chmod(0o1777)
    foreign_directory, planted, victim = (
        tmp_path / f"{workspace.ESCROW_PREFIX}theirs",
        tmp_path / f"{workspace.ESCROW_PREFIX}planted",
        tmp_path / "victim",
    )
    victim.write_text("of root")
    for directory in (foreign_directory, planted):
        directory.mkdir()
    (foreign_directory / "lock").touch()
    (planted / "lock").symlink_to(victim)
    os.chown(foreign_directory, 65534, 65534)
    opened: list[Any] = []
    monkeypatch.setattr(fcntl, "flock", lambda file, _flags: opened.append(file))
    with workspace.temporary_directory(tmp_path) as directory:
        assert sorted(tmp_path.iterdir()) == sorted([foreign_directory, planted, victim, directory])
    assert len(opened) == 1, "the run's own lock"


def test_a_work_directory_that_cannot_be_created(tmp_path: Path) -> None:
    with (
        pytest.raises(FileError, match="Cannot create a work directory in"),
        workspace.temporary_directory(tmp_path / "nowhere"),
    ):
        pass


# ---- an ephemeral node


def open_script_node(tmp_path: Path, script: str, timeout: float = 30.0) -> Any:
    program = tmp_path / "vault"
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o700)
    options = NodeOptions(vault_binary=str(program), restore_timeout=timeout)
    return node.open_node(options, Seal("awskms", {"secret_key": "s"}), {}, tmp_path / "node")


def test_the_error_includes_the_log_if_vault_exits(tmp_path: Path) -> None:
    script, expected = "echo '[ERROR] core: no seal'; exit 1", r"node exited.* logged: \[ERROR\] core: no seal$"
    with open_script_node(tmp_path, script) as started, pytest.raises(RestoredNodeError, match=expected):
        started.run_step("start", lambda: started.start_empty({}))


@pytest.mark.slow
def test_a_vault_that_hangs_is_killed(tmp_path: Path) -> None:
    with open_script_node(tmp_path, f"echo $$ > {tmp_path}/pid; exec sleep 60", 3.0) as started:
        with pytest.raises(RestoredNodeError, match=r"did not respond within 3 s"):
            started.start_empty({})
        assert [file.name for file in (tmp_path / "node").iterdir()] == ["server.log"]
    with pytest.raises(ProcessLookupError):
        os.kill(int((tmp_path / "pid").read_text()), 0)


# ---- the steps before the first Vault server starts


@pytest.fixture
def source(tmp_path: Path) -> Path:
    file = tmp_path / "prod-20261124T020000Z.snap"
    file.write_bytes(archive())
    return file


def make_request(source: Path, **overrides: Any) -> escrow.Request:
    defaults: dict[str, Any] = {
        "source": str(source),
        "node": NodeOptions(["share"], vault_binary="no-such-vault", work_directory=str(source.parent)),
        "stores": [open_store({"type": "filesystem", "path": str(source.parent / "escrow")})],
    }
    return escrow.Request(**{**defaults, **overrides})


def test_check_mode_does_not_start_vault(source: Path) -> None:
    result = escrow.run(make_request(source), {}, check_mode=True)
    assert result["changed"] is True
    with pytest.raises(RestoredNodeError, match="Cannot find no-such-vault"):
        escrow.run(make_request(source), {})
    assert [file.name for file in source.parent.iterdir()] == [source.name]


@pytest.mark.parametrize(
    ("seal_type", "reason"), [("shamir", "unseal keys work without a KMS"), ("gcpckms", "was sealed with 'gcpckms'")]
)
def test_refuses_a_snapshot_with_a_different_seal(source: Path, seal_type: str, reason: str) -> None:
    sha256 = escrow.describe(source)["sha256"]
    write_json(manifest_path(source), {"sha256": sha256, "seal_type": seal_type})
    with pytest.raises(EscrowError, match=reason):
        escrow.run(make_request(source, seal_type="awskms"), {})


def test_the_seal_type_in_the_manifest_of_an_old_vault_is_ignored(source: Path) -> None:
    manifest = {"sha256": escrow.describe(source)["sha256"], "seal_type": "shamir", "vault_version": "1.14.10"}
    write_json(manifest_path(source), manifest)
    assert escrow.run(make_request(source), {}, check_mode=True)["changed"] is True


def test_refuses_a_damaged_snapshot(source: Path) -> None:
    source.write_bytes(source.read_bytes()[:-20])
    with pytest.raises(SnapshotError):
        escrow.run(make_request(source), {})


def test_an_escrow_snapshot_needs_a_store(source: Path) -> None:
    for check_mode in (True, False):
        with pytest.raises(EscrowError, match="Cannot store the escrow snapshot: the stores option is empty"):
            escrow.run(make_request(source, stores=[]), {}, check_mode=check_mode)


def test_an_existing_escrow_snapshot_is_kept_if_it_can_be_verified(
    source: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    escrow_request, escrow_snapshot = make_request(source), source.parent / "made"
    write_archive(escrow_snapshot, level=1)
    metadata = {"name": source.name, "escrow_of": {"sha256": escrow.describe(source)["sha256"]}}
    manifest = {**metadata, "sha256": escrow.describe(escrow_snapshot)["sha256"]}
    escrow._store(escrow_snapshot, escrow_request.stores[0], manifest)
    with pytest.raises(
        EscrowError, match=r"Cannot verify the existing .*Cannot find no-such-vault.*Check that the key shares"
    ):
        escrow.run(escrow_request, {})
    verified_contents: list[bytes] = []

    def verify(_node: Any, snapshot: Path, *_unused: Any) -> list[dict[str, Any]]:
        verified_contents.append(snapshot.read_bytes())
        return [{"path": "secret/canary"}]

    monkeypatch.setattr(escrow.Migration, "verify", verify)
    result = escrow.run(escrow_request, {})
    assert (result["changed"], result["name"], result["stores"]) == (
        False,
        source.name,
        [str(source.parent / "escrow")],
    )
    assert (result["canaries"], verified_contents) == ([{"path": "secret/canary"}], [escrow_snapshot.read_bytes()])
    file = source.parent / "escrow" / source.name
    # A file without a manifest was never verified, and is replaced. A damaged snapshot must be moved by the operator.
    manifest_path(file).unlink()
    escrow._store(escrow_snapshot, escrow_request.stores[0], manifest)
    file.write_bytes(file.read_bytes()[:-20])
    with pytest.raises(FileError, match=r"is damaged\. In that case, move the snapshot and its manifest aside"):
        escrow.run(escrow_request, {})


def test_a_copy_of_the_source_with_a_forged_manifest_is_refused(source: Path) -> None:
    escrow_request, sha256 = make_request(source), escrow.describe(source)["sha256"]
    forged = {"name": source.name, "sha256": sha256, "seal_type": "shamir", "escrow_of": {"sha256": sha256}}
    escrow._store(source, escrow_request.stores[0], forged)
    with pytest.raises(FileError, match=r"is not an escrow snapshot.*It is a copy of the source snapshot"):
        escrow.run(escrow_request, {}, check_mode=True)


@pytest.mark.parametrize(("forged", "message"), [({"flagged": "x"}, "It is flagged"), ({"index": 1}, "manifest has 1")])
def test_an_escrow_snapshot_that_a_recovery_rejects_is_refused(source: Path, forged: Any, message: str) -> None:
    escrow_request, escrow_snapshot = make_request(source), source.parent / "made"
    write_archive(escrow_snapshot, level=1)
    manifest = {"name": source.name, "escrow_of": {"sha256": escrow.describe(source)["sha256"]}, **forged}
    escrow._store(
        escrow_snapshot, escrow_request.stores[0], {**manifest, "sha256": escrow.describe(escrow_snapshot)["sha256"]}
    )
    with pytest.raises((FileError, EscrowError), match=message):
        escrow.run(escrow_request, {})


def test_a_failed_store_does_not_prevent_the_other_copies(source: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def migrate(*arguments: Any) -> Any:
        write_archive(arguments[1], level=1)
        return {"cluster_name": "prod", "sha256": escrow.describe(arguments[1])["sha256"]}

    monkeypatch.setattr(escrow.Migration, "convert", migrate)
    monkeypatch.setattr(escrow.Migration, "verify", lambda *_arguments: [])
    # The manifest has a time zone, and is dated after the name of the snapshot.
    source = source.rename(source.with_name("prod-20261124T020000Z.snap"))
    manifest = {"taken_at": "2027-01-01T09:00:00+09:00", "sha256": escrow.describe(source)["sha256"]}
    Path(f"{source}.json").write_text(json.dumps(manifest))
    broken, first, second = stores = [MemoryStore("same label") for _number in range(3)]
    broken.errors["list_snapshots"] = KeyError("LastModified")
    with pytest.raises(FileError, match=r"Cannot process a response.*The other stores have a verified copy"):
        escrow.run(make_request(source, stores=stores), {})
    assert list(first.manifests) == list(second.manifests) == ["prod-escrow-20261124T020000Z.snap"]


def test_a_replaced_source_is_refused(source: Path) -> None:
    with pytest.raises(SnapshotError, match="Find out who replaced the file"):
        escrow.run(make_request(source, sha256="0" * 64), {})


def test_a_failed_creation_also_reports_the_other_stores(source: Path) -> None:
    broken, empty = MemoryStore("broken"), MemoryStore("empty")
    broken.errors["list_snapshots"] = FileError("The manifest was modified.")
    with pytest.raises(RestoredNodeError, match=r"no-such-vault.*The manifest was modified"):
        escrow.run(make_request(source, stores=[broken, empty]), {})


def test_an_escrow_snapshot_that_looks_like_an_outdated_copy_is_refused(source: Path) -> None:
    request, made = make_request(source), source.parent / "made"
    write_archive(made, level=1)
    escrow_of = {"sha256": escrow.describe(source)["sha256"]}
    for day, fields in ((1, {"index": 1}), (2, {"index": 9}), (3, {"index": 1, "escrow_of": escrow_of})):
        manifest = {"name": f"prod-2026110{day}T020000Z.snap", "sha256": escrow.describe(made)["sha256"], **fields}
        escrow._store(made, request.stores[0], manifest)
    with pytest.raises(FileError, match=r"A recovery would skip.*a copy of the older snapshot"):
        escrow.run(request, {}, check_mode=True)


@pytest.mark.parametrize("check_mode", [True, False])
def test_a_host_without_a_sandbox_is_refused(source: Path, monkeypatch: pytest.MonkeyPatch, check_mode: bool) -> None:
    monkeypatch.setattr(escrow, "find_obstacle", lambda: "it does not run Linux")
    with pytest.raises(RestoredNodeError, match="it does not run Linux"):
        escrow.run(make_request(source), {}, check_mode=check_mode)


@pytest.mark.parametrize("check_mode", [True, False])
def test_the_controller_checks_its_disk_and_memory(source, monkeypatch, check_mode):
    monkeypatch.setattr(workspace, "BASE_BYTES", 2**60)
    with pytest.raises(RestoredNodeError, match="MiB of disk space"):
        escrow.run(make_request(source), {}, check_mode=check_mode)

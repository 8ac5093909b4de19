# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restored node harms neither its origin nor its host, and the restore test tells good snapshots from bad ones."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RestoredNodeError, VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import (
    encode_entry,
    open_snapshot,
)
from integration.run_ansible import Ansible
from lab import Lab, archives
from lab.pki import write_private
from lab.playbook import Origin, make_origin, take_snapshot
from lab.processes import wait_for
from lab.restored import create_login, node_options, restore


def list_servers(directory: Path) -> list[str]:
    """Return the processes that have the directory among their arguments."""
    return subprocess.run(
        ["pgrep", "-f", f"{directory}/node"], capture_output=True, text=True, check=False
    ).stdout.split()


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    origin = make_origin(lab, "restored", nodes=1)
    yield origin
    origin.cluster.stop()


@pytest.fixture(scope="module")
def login(origin: Origin) -> dict[str, str]:
    return create_login(origin.cluster, "custodes-restore-test")


@pytest.fixture
def config(lab: Lab, origin: Origin, login: dict[str, str], tmp_path: Path) -> dict[str, Any]:
    return {
        "stores": [{"type": "filesystem", "path": str(tmp_path / "store")}],
        "node": {**node_options(lab, origin.cluster, tmp_path / "work"), **login},
        "canaries": [origin.seed.canary],
        "state_directory": str(tmp_path),
        "metrics_file": str(tmp_path / "metrics"),
    }


@pytest.mark.openbao
def test_the_node_cannot_revoke_a_live_lease(lab: Lab, origin: Origin, tmp_path: Path) -> None:
    cluster = origin.cluster
    lease = cluster.client().read("database/creds/readonly")
    take_snapshot(cluster, tmp_path / "store")
    options = {**node_options(lab, cluster, tmp_path / "work"), "key_shares": origin.keys}
    with restore(tmp_path / "store", **options) as client, pytest.raises(VaultError, match="refused"):
        client.request("POST", "sys/leases/revoke", json={"lease_id": lease["lease_id"], "sync": True})
    assert lab.postgres.query("SELECT 1", user=lease["data"]["username"], password=lease["data"]["password"]) == [["1"]]
    assert cluster.client().sys.read_lease(lease["lease_id"])["data"]["ttl"] > 0
    assert not list_servers(tmp_path / "work")


@pytest.mark.vault
def test_the_audit_devices_of_a_shamir_snapshot_reach_nothing_on_the_host(
    lab: Lab, ansible: Ansible, tmp_path: Path
) -> None:
    origin = make_origin(lab, "audited", nodes=1, awskms=False, database=False)
    cluster, client, log = origin.cluster, origin.cluster.client(), tmp_path / "audit.log"
    with ExitStack() as stack:
        stack.callback(cluster.stop)
        tcp = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        unix = stack.enter_context(socket.create_server(str(lab.directory / "audit.sock"), family=socket.AF_UNIX))
        client.sys.enable_audit_device("file", options={"file_path": str(log)})
        for kind, address in (("tcp", f"127.0.0.1:{tcp.getsockname()[1]}"), ("unix", unix.getsockname())):
            client.sys.enable_audit_device("socket", path=kind, options={"address": address, "socket_type": kind})
        for listener in (tcp, unix):
            stack.enter_context(listener.accept()[0])
            listener.setblocking(False)
        backup = {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
        stores = [{"type": "filesystem", "path": str(tmp_path / "store")}]
        assert ansible.one("vault_snapshot_backup", **backup, stores=stores, state_directory=str(tmp_path))["changed"]
        before = log.read_bytes()
        with restore(
            tmp_path / "store", **node_options(lab, cluster, tmp_path / "work"), key_shares=origin.keys
        ) as node:
            # With only the socket devices, the request succeeds only if the sandbox accepts their connections.
            node.request("DELETE", "sys/audit/file")
            assert node.request("GET", "kv1/dr/canary")["data"] == origin.seed.value
            assert (tmp_path / f"work/node/root{log}").stat().st_size
        assert log.read_bytes() == before
        for listener in (tcp, unix):
            with pytest.raises(BlockingIOError):
                listener.accept()


@pytest.mark.both_products
def test_a_damaged_snapshot_fails_the_test_and_is_passed_over(
    origin: Origin, config: dict[str, Any], ansible: Ansible, tmp_path: Path
) -> None:
    good, settings = take_snapshot(origin.cluster, tmp_path / "store"), restore_test.Settings.from_config(config)
    passed = restore_test.run(settings, os.environ)
    assert (passed["problem"], passed["secrets"]["secret/"]) == (None, 4)

    # One flipped bit in the encrypted mount tables, from before the checksums were computed.
    with open_snapshot(good) as opened:
        state = b"".join(
            encode_entry(key, value[:-1] + bytes([value[-1] ^ 1]) if key.startswith(b"core/mounts") else value)
            for key, value, _size in opened.iter_entries()
        )
    with tarfile.open(good) as archive:
        meta = next(file.read() for item in archive if (file := archive.extractfile(item)))
    now = datetime.now(timezone.utc) + timedelta(seconds=1)
    bad = good.with_name(f"restored-{now:%Y%m%dT%H%M%SZ}.snap")
    write_private(bad, archives.archive(archives.members(state, meta)))
    manifest.write_manifest(bad, verify_file(bad), manifest.Origin(), now)

    report = restore_test.run(settings, os.environ)
    assert (report["result"], report["last_passed"]) == ("damaged", passed["last_passed"]), report["problem"]
    assert 'vault_snapshot_restore_result{result="passed"} 0' in (tmp_path / "metrics").read_text()
    fetched = ansible.one("vault_snapshot_fetch", stores=config["stores"], dest=str(tmp_path / "fetched.snap"))
    assert (fetched["name"], fetched["restore_test"]["result"]) == (good.name, "passed")
    assert [one["name"] for one in fetched["rejected"] if "damaged content" in one["problem"]] == [bad.name]
    assert "restore test damaged" in ansible.one("vault_snapshot_store_info", stores=config["stores"])["table"][1]


def test_an_operator_goes_first_and_a_killed_run_is_cleaned_up(
    origin: Origin, config: dict[str, Any], tmp_path: Path
) -> None:
    take_snapshot(origin.cluster, tmp_path / "store")
    write_private(tmp_path / "config.json", json.dumps(config).encode())
    write_private(tmp_path / "custodes", zipapp.build(sys.executable, compiled=False))
    command, work = (
        [sys.executable, tmp_path / "custodes", "restore-test", "--config", tmp_path / "config.json"],
        tmp_path / "work",
    )
    for is_killed in (False, True):
        with subprocess.Popen([*command, "--run"]) as timer:
            wait_for("the node has a database", (work / "node/root/.node/vault.db").exists)
            if is_killed:
                timer.kill()
            else:
                with workspace(work) as directory:
                    assert not list(directory.iterdir())
        assert timer.returncode == (-signal.SIGKILL if is_killed else 128 + signal.SIGTERM)
        wait_for("the server has ended", lambda: not list_servers(work))
    leftovers = b"".join(file.read_bytes() for file in work.rglob("*") if file.is_file())
    assert leftovers
    assert not [
        secret
        for secret in config["node"]["seal_credentials"].values()
        if len(secret) > 20 and secret.encode() in leftovers
    ]
    subprocess.run([*command, "--clean"], check=True)
    assert [file.name for file in work.iterdir()] == ["node.lock"]
    assert not (tmp_path / "metrics").exists()


def test_recovery_key_shares_do_not_unseal(lab: Lab, origin: Origin, tmp_path: Path) -> None:
    options = {**node_options(lab, origin.cluster, tmp_path), "seal_options": {}, "seal_credentials": {}}
    with pytest.raises(RestoredNodeError, match="Recovery key shares cannot unseal"):
        restore(origin.snapshots, **options, key_shares=origin.keys).__enter__()


def test_without_namespaces_the_node_is_refused(
    lab: Lab, origin: Origin, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    options = {**node_options(lab, origin.cluster, tmp_path / "work"), "key_shares": origin.keys}
    (tmp_path / "unshare").write_text("#!/bin/sh\necho 'unshare failed: Operation not permitted' >&2; exit 1\n")
    (tmp_path / "unshare").chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    with pytest.raises(RestoredNodeError, match="Operation not permitted"):
        restore(origin.snapshots, **options).__enter__()

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A Vault whose KMS is permanently lost is recovered from an escrow snapshot, with only the recovery keys."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from integration.preflight_refusal import preflight_refusal
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.binaries import vault_binary
from lab.functions import build_command
from lab.pki import write_private
from lab.playbook import Finished, Origin, Playbook, make_origin, take_snapshot
from lab.processes import free_port, wait_for
from lab.recovery import Recovery
from lab.vault import audit_stanza

AUDIT_HCL = 'audit "file" "main" { description = "lab", options { file_path = "%s/audit.log" } }'
SECRET_KEY = "lab-secret-key"

ESCROW = "vault.sandbox_operations.create_escrow"


class Escrowed(NamedTuple):
    """A successful run of the playbook: its module options, its output and its escrow snapshot."""

    options: dict[str, Any]
    run: Finished
    snapshot: Path


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    """Start a separate lab, because a test makes its KMS unavailable."""
    with Lab() as running:
        yield running


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Origin:
    """Return a stopped source cluster and its snapshot."""
    origin = make_origin(lab, nodes=1, database=False)
    # Every cluster that is restored from the snapshot also starts this audit device.
    audit_options = {"file_path": str(lab.directory / "audit.log")}
    if origin.cluster.server.product == "Vault":
        origin.cluster.client().sys.enable_audit_device("file", options=audit_options)
    else:
        origin.cluster.configure(audit=audit_stanza(lab.directory))
        origin.cluster.restart()
    snapshot = take_snapshot(origin.cluster, lab.directory / "audited")
    origin.cluster.stop()
    return replace(origin, snapshot=snapshot)


@pytest.fixture
def options(lab: Lab, origin: Origin, tmp_path: Path) -> dict[str, Any]:
    return make_options(lab, origin, tmp_path)


@pytest.fixture(scope="module")
def escrowed(lab: Lab, origin: Origin, tmp_path_factory: pytest.TempPathFactory) -> Escrowed:
    """Run the playbook once. Tests must not change its store."""
    options = make_options(lab, origin, tmp_path_factory.mktemp("escrowed"))
    audit_log = (lab.directory / "audit.log").read_bytes()
    run = playbook(origin, options).run("-vvv")
    assert run.rc == 0, run.output
    assert (lab.directory / "audit.log").read_bytes() == audit_log
    [snapshot] = Path(options["stores"][0]["path"]).glob("*.snap")
    return Escrowed(options, run, snapshot)


def make_options(lab: Lab, origin: Origin, directory: Path) -> dict[str, Any]:
    """Return the module options for this source cluster, with an empty store and work directory."""
    for name in ("escrow", "work"):
        (directory / name).mkdir()
    return {
        "snapshot": str(origin.snapshot),
        "key_shares": list(origin.keys[: origin.threshold]),
        "seal_type": origin.cluster.seal_type,
        "seal_options": origin.cluster.seal[origin.cluster.seal_type],
        "extra_config": AUDIT_HCL % lab.directory if origin.cluster.server.product == "OpenBao" else "",
        "seal_credentials": {"access_key": lab.moto.access_key, "secret_key": SECRET_KEY},
        "stores": [{"type": "filesystem", "path": str(directory / "escrow")}],
        "work_directory": str(directory / "work"),
        "canaries": [origin.seed.canary, origin.seed.canary_v1],
        "vault_binary": str(vault_binary()),
    }


def find_vault_pids(work: str) -> list[int]:
    """Return the IDs of the Vault processes whose configuration is under this directory."""
    return [
        int(file.parent.name)
        for file in Path("/proc").glob("[0-9]*/cmdline")
        if b"vault" in (line := _read(file)) and work.encode() in line and b"server" in line.split(b"\0")
    ]


def _read(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError:
        return b""


def assert_nothing_left(options: dict[str, Any], file_count: int = 0) -> None:
    """Check that the ephemeral nodes and their data are removed, and that the store has `file_count` files."""
    assert find_vault_pids(options["work_directory"]) == []
    assert list(Path(options["work_directory"]).iterdir()) == []
    assert len(list(Path(options["stores"][0]["path"]).iterdir())) == file_count


def test_a_host_that_reaches_a_database_is_refused(lab: Lab, options: dict[str, Any], ansible: Ansible) -> None:
    reachable_address = lab.moto.endpoint.removeprefix("http://")
    results = ansible.run(
        [
            task(
                "_call",
                on_host=ESCROW,
                check=check,
                **options,
                must_not_reach=[f"127.0.0.1:{free_port()}", reachable_address],
            )
            for check in (True, False)
        ]
    )
    for result in results:
        assert f"This host can reach {reachable_address}: " in result["msg"]
    assert_nothing_left(options)


def test_without_a_sandbox_no_copy_starts(origin, options, tmp_path):
    """Addresses that the host cannot reach show nothing about the other systems of the cluster."""
    broken = tmp_path / "bin/bwrap"
    broken.parent.mkdir()
    broken.write_text("#!/bin/sh\necho No permissions to create a new namespace >&2; exit 1\n")
    broken.chmod(0o700)
    without = playbook(origin, options)
    without.env["PATH"] = f"{broken.parent}{os.pathsep}{without.env['PATH']}"
    run = without.run(vault_escrow_must_not_reach=[f"127.0.0.1:{free_port()}"])
    assert (run.rc, "bubblewrap fails: No permissions" in run.flat_output) == (2, True), run.output
    assert_nothing_left(options)


def test_a_missing_canary_creates_no_escrow_snapshot(options: dict[str, Any], ansible: Ansible) -> None:
    result = ansible.one("_call", on_host=ESCROW, **{**options, "canaries": ["secret/nowhere"]})
    assert "not every canary is readable: The secret secret/nowhere does not exist at" in result["msg"]
    assert_nothing_left(options)


def kill_the_module(options: dict[str, Any], number: signal.Signals) -> None:
    """Start the module, and send the signal to it while an ephemeral node runs."""
    arguments = Path(options["work_directory"]).with_name("arguments.json")
    write_private(arguments, json.dumps({"ANSIBLE_MODULE_ARGS": options}).encode())
    with subprocess.Popen(build_command(ESCROW, arguments), stdout=subprocess.DEVNULL) as module:
        # Until its server runs, bubblewrap does not end with a killed parent.
        work = Path(options["work_directory"])
        wait_for("an ephemeral node has started", lambda: any(map(_read, work.glob("*/*/server.log"))), 120)
        module.send_signal(number)
    assert module.returncode != 0


def test_a_terminated_run_leaves_no_process_and_no_data(options: dict[str, Any]) -> None:
    kill_the_module(options, signal.SIGTERM)
    assert_nothing_left(options)


def test_a_run_with_too_few_key_shares_creates_nothing_and_removes_the_data_of_a_killed_run(
    origin: Origin, options: dict[str, Any], ansible: Ansible
) -> None:
    kill_the_module(options, signal.SIGKILL)
    wait_for("the node has ended with the module", lambda: not find_vault_pids(options["work_directory"]))
    assert len(list(Path(options["work_directory"]).iterdir())) == 1
    result = ansible.one("_call", on_host=ESCROW, **{**options, "key_shares": list(origin.keys[:1])})
    assert "The node needs 2 key shares, and got 1." in result["msg"]
    assert_nothing_left(options)


def playbook(origin: Origin, options: dict[str, Any]) -> Playbook:
    """Return the playbook with the options of an operator."""
    binary = Path(options["vault_binary"])
    return Playbook(
        {
            "vault_escrow_snapshot": str(origin.snapshots),
            "vault_key_shares": options["key_shares"],
            "vault_escrow_seal_type": options["seal_type"],
            "vault_escrow_extra_config": options["extra_config"],
            "vault_escrow_seal": options["seal_options"],
            "vault_escrow_seal_credentials": options["seal_credentials"],
            "vault_escrow_canaries": options["canaries"],
            "vault_escrow_stores": options["stores"],
            "vault_escrow_work_directory": options["work_directory"],
            **({} if binary.name in ("vault", "bao") else {"vault_escrow_binary": str(binary)}),
        },
        Path(options["work_directory"]).with_name("run"),
        name="playbooks/escrow_vault_snapshot.yml",
        env={"PATH": f"{binary.parent}{os.pathsep}{os.defpath}"},
    )


def read_manifest(snapshot: Path) -> Any:
    return json.loads(snapshot.with_name(f"{snapshot.name}.json").read_text())


@pytest.mark.both_products
def test_the_playbook_leaves_nothing_behind_and_shows_no_secret(escrowed: Escrowed) -> None:
    assert [word for word in (*escrowed.options["key_shares"], SECRET_KEY) if word in escrowed.run.output] == []
    assert_nothing_left(escrowed.options, file_count=2)


@pytest.mark.both_products
def test_the_escrow_snapshot_has_the_name_and_time_of_its_source(origin: Origin, escrowed: Escrowed) -> None:
    manifest, source, name = read_manifest(escrowed.snapshot), read_manifest(origin.snapshot), origin.cluster.name
    assert escrowed.snapshot.name == origin.snapshot.name.replace(f"{name}-", f"{name}-escrow-")
    assert manifest["taken_at"] == source["taken_at"]
    assert manifest["seal_type"] == "shamir" != source["seal_type"]
    assert manifest["escrow_of"].items() >= {field: source[field] for field in ("sha256", "index")}.items()


def test_a_second_run_verifies_the_escrow_snapshot_and_changes_nothing(escrowed: Escrowed, ansible: Ansible) -> None:
    options = escrowed.options
    check_run, rerun = ansible.run([task("_call", on_host=ESCROW, check=check, **options) for check in (True, False)])
    assert [check_run["changed"], rerun["changed"], rerun["name"]] == [False, False, escrowed.snapshot.name]
    assert [canary["path"] for canary in rerun["canaries"]] == options["canaries"]


@pytest.mark.openbao
def test_the_audit_stanzas_are_required_and_kept(escrowed: Escrowed, ansible: Ansible) -> None:
    assert read_manifest(escrowed.snapshot)["audit_stanzas"] == ['audit "file" "main"']
    refusal = ansible.one("_call", on_host=ESCROW, **{**escrowed.options, "extra_config": ""})
    assert "OpenBao would remove the audit devices" in refusal["msg"]


@pytest.mark.both_products
def test_recover_a_cluster_after_the_loss_of_its_kms(
    lab: Lab, origin: Origin, escrowed: Escrowed, ansible: Ansible, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    options, escrow = escrowed.options, shutil.copytree(escrowed.snapshot.parent, tmp_path / "escrow")
    lab.moto.pause()
    request.addfinalizer(lab.moto.resume)
    # The second node joins after the restore.
    shamir = lab.cluster("shamir", nodes=2, awskms=False, start=False)
    request.addfinalizer(shamir.stop)
    if options["extra_config"]:
        shamir.configure(audit=audit_stanza(lab.directory))
    shamir.start()

    # The directory also has a newer snapshot that needs the KMS.
    now = datetime.now(timezone.utc)
    newer = escrow / f"prod-{now:%Y%m%dT%H%M%SZ}.snap"
    shutil.copy2(origin.snapshot, newer)
    newer.with_name(f"{newer.name}.json").write_text(
        json.dumps({**read_manifest(origin.snapshot), "name": newer.name, "taken_at": now.isoformat()})
    )
    assert "you need an escrow snapshot, and this snapshot is not one" in preflight_refusal(ansible, shamir, escrow)
    recovery = Recovery.of(
        replace(origin, cluster=shamir, inventory=lab.inventory(shamir)),
        tmp_path,
        snapshot=str(escrow),
        seal="shamir",
        auth={} if shamir.server.product == "Vault" else {"token": origin.root_token},
    )
    result = recovery.run()
    assert result.rc == 0, result.output
    assert result.record["snapshot"]["path"] == str(escrow / escrowed.snapshot.name)
    for node in shamir.nodes:
        client = shamir.client(node, origin.root_token)
        assert client.read("secret/data/dr/canary")["data"]["data"] == origin.seed.value
    # The escrow snapshot contains the token that was used to take the snapshot. This token expires.
    client = shamir.client(token=origin.root_token)
    accessors = client.list("auth/token/accessors")["data"]["keys"]
    [extra] = set(accessors) - set(origin.accessors)
    token = client.write("auth/token/lookup-accessor", accessor=extra)["data"]
    assert 0 < token["ttl"] <= 3600

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install, upgrade and recover each product with the playbooks, on hosts with systemd."""

from __future__ import annotations

import hashlib
import tarfile
import threading
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import hvac
import pytest
import requests
from compat.site import create_site
from lab.binaries import OPENBAO, OPENBAO_2_7, VAULT, VAULT_1_19
from lab.processes import wait_for

PROGRAMS = {"vault": {"server": VAULT_1_19, "new": VAULT}, "openbao": {"server": OPENBAO, "new": OPENBAO_2_7}}


def can_read(clients: list[hvac.Client]) -> bool:
    """Try each node once, as a load balancer does."""
    for client in clients:
        with suppress(hvac.exceptions.VaultError, requests.RequestException):
            if client.read("kv/canary"):
                return True
    return False


@contextmanager
def keep_reading(clients: list[hvac.Client]) -> Iterator[list[Future[bool]]]:
    """Queue ten reads per second until the block ends."""
    reads: list[Future[bool]] = []
    done = threading.Event()
    # A client keeps ten connections. More readers would flood a slow node with TLS handshakes.
    with ThreadPoolExecutor(max_workers=11) as pool:

        def start_reads() -> None:
            while not done.wait(0.1):
                reads.append(pool.submit(can_read, clients))

        starter = pool.submit(start_reads)
        try:
            yield reads
        finally:
            done.set()
            starter.result()


@pytest.mark.parametrize("product", ["openbao", "vault"])
def test_install_upgrade_and_recover(tmp_path: Path, product: str) -> None:
    with create_site(tmp_path, product, 3, **PROGRAMS[product]) as site:
        if product == "openbao":
            site.variables["vault_server_seal_type"] = "static"
            site.variables["vault_server_seal_options"] = {"current_key_id": "1", "current_key": "env://SEAL_KEY"}
        site.run("deploy_vault")
        login = {"token": site.clients()[0].sys.initialize(recovery_shares=1, recovery_threshold=1)["root_token"]}
        clients = site.clients(login["token"])
        first = clients[0]
        wait_for("there is a leader", lambda: first.sys.read_health_status().status_code == 200)
        wait_for(
            "all nodes vote", lambda: len(first.read("sys/storage/raft/autopilot/state")["data"]["voters"]) == 3, 120
        )
        first.write("sys/mounts/kv", type="kv")
        first.write("kv/canary", value="x")
        old_version = first.seal_status["version"]

        site.variables["vault_server_binary"] = "/srv/new"
        if product == "openbao":
            first.write("sys/auth/staff", type="ldap")
            refused = site.run("deploy_vault", rc=2, vault_server_auth=login).flat_output
            assert ("auth/staff/ (ldap)" in refused, "prove_vault" in refused) == (True, True)
            assert old_version in site.hosts.run("vault-1", "bao", "version")
            first.sys.disable_auth_method("staff")
        with keep_reading(clients) as reads:
            site.run("deploy_vault", vault_server_auth=login, vault_server_upgrade_snapshot_directory=str(tmp_path))
        [new_version] = {client.seal_status["version"] for client in clients}
        assert new_version != old_version
        failed_reads = sum(not read.result() for read in reads)
        print(f"Measured: {product} {old_version} to {new_version}: {failed_reads} of {len(reads)} reads failed")
        assert can_read(clients)
        if product == "vault":
            return  # The Molecule scenario `default` recovers Vault.

        audit_hash = first.write("sys/audit-hash/custodes", input="x")["hash"]
        mistakes = {"vault_server_audit_file": "", "vault_server_environment": {"SEAL_KEY": "00" * 32}}
        refused = site.run("deploy_vault", "--diff", "-vvv", "--limit=vault-1", rc=2, **mistakes).flat_output
        assert "would be changed or removed" in refused
        assert "seal key would be replaced" in refused
        assert site.variables["vault_server_environment"]["SEAL_KEY"] not in refused
        moto = site.lab.moto
        store = {
            "type": "s3",
            "bucket": "{{ lab_bucket }}",
            "endpoint_url": moto.endpoint,
            "region": moto.region,
            "addressing_style": "path",
            "access_key": moto.access_key,
        }
        secret_key = moto.environment["AWS_SECRET_ACCESS_KEY"]
        site.run(
            "deploy_vault_snapshots",
            vault_snapshot_admin={**login, "ca_cert": "{{ lab_ca_file }}"},
            vault_snapshot_destinations=[{**store, "kms_key_id": moto.key_id, "secret_key_credential": "s3"}],
            vault_snapshot_credentials={"s3": secret_key},
        )
        for host in site.hosts.hosts:
            site.hosts.run(host.name, "sh", "-c", "systemctl stop openbao && rm -r /opt/openbao/data")
        site.run("deploy_vault")
        finished = site.run(
            "recover_vault",
            vault_recovery_directory=str(site.lab.directory / "recovery"),
            vault_recovery_snapshot="latest",
            vault_recovery_store={**store, "secret_key": secret_key},
            vault_recovery_auth=login,
            vault_recovery_canaries=["kv/canary"],
        )
        assert (finished.record["product"], finished.record["redundant"]) == ("OpenBao", True)
        assert first.write("sys/audit-hash/custodes", input="x")["hash"] == audit_hash


def test_openbao_2_7_needs_a_working_kms_plugin(tmp_path: Path) -> None:
    """The plugin is a stub. The server verifies its checksum and starts it, but no KMS plugin is tested."""
    stub, archive = tmp_path / "stub", tmp_path / "plugin.tar.gz"
    stub.write_text("#!/bin/sh\necho stub-was-started\n")
    with tarfile.open(archive, "w:gz") as tar:
        tar.add(stub, "kms-aws")
    plugin = {
        "archive": str(archive),
        "checksum": f"sha256:{hashlib.sha256(archive.read_bytes()).hexdigest()}",
        "command": "kms-aws",
    }
    with create_site(tmp_path, "openbao", 1, **PROGRAMS["openbao"]) as site:
        assert "OpenBao 2.7 has no built-in awskms seal" in site.run("deploy_vault").flat_output
        assert (
            "unsupported field typo" in site.run("deploy_vault", rc=2, vault_server_extra_config="typo = 1").flat_output
        )
        site.variables["vault_server_binary"] = "/srv/new"
        assert "only if its KMS plugin is installed" in site.run("deploy_vault", rc=2).flat_output
        site.run("deploy_vault", "--check", vault_server_kms_plugin=plugin)
        assert "stub-was-started" in site.run("deploy_vault", rc=2, vault_server_kms_plugin=plugin).flat_output
        assert "v2.6." in site.hosts.run("vault-1", "bao", "version")

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the canary against a real server that was set up with the commands of the guide."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import hvac
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli, zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import job as canary
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import login
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary.requests import Steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab import Lab
from lab.canary import enable_audit, follow_guide, write_config
from lab.vault import VaultCluster

SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


class Site:
    """One server with an audit device, and the canary's configuration."""

    def __init__(self, lab: Lab, cluster: VaultCluster) -> None:
        self.cluster = cluster
        self.audit_log = enable_audit(cluster, cluster.directory)
        self.config = follow_guide(cluster, lab.postgres if cluster.server.product != "Vault" else None)
        self.root = cluster.client()
        self.metrics = Path(self.config["metrics_file"])

    def run(self, **changes: Any) -> dict[str, Any]:
        """Run the command in this process, and return its report."""
        code = cli.main(write_config({**self.config, **changes}, self.cluster.directory), {})
        report: dict[str, Any] = json.loads((self.cluster.directory / "state.json").read_text())
        assert code == bool(report["problem"])
        return report

    def list(self, path: str) -> list[str]:
        return sorted((self.root.list(path) or {"data": {"keys": []}})["data"]["keys"])

    def as_root(self) -> dict[str, Any]:
        return {**self.config["vault"], "auth_method": "token", "token": self.cluster.root_token}

    def with_service_token(self) -> dict[str, Any]:
        self.root.auth.approle.create_or_update_approle("service", token_policies=["custodes-canary"])
        return {
            **self.config["vault"],
            "role_id": self.root.auth.approle.read_role_id("service")["data"]["role_id"],
            "secret_id": self.root.auth.approle.generate_secret_id("service")["data"]["secret_id"],
        }

    def list_leftovers(self) -> Any:
        leases = "sys/leases/lookup/database/creds/custodes-canary"
        return [self.list(path) for path in ("auth/token/accessors", "pki/certs", leases)]


@pytest.fixture(scope="module")
def site(lab: Lab) -> Iterator[Site]:
    cluster = lab.cluster("canary", nodes=1, awskms=False)
    cluster.initialize()
    yield Site(lab, cluster)
    cluster.stop()


@pytest.fixture(autouse=True)
def _restore_signal_handlers() -> Iterator[None]:
    handlers = {number: signal.getsignal(number) for number in SIGNALS}
    yield
    for number, handler in handlers.items():
        signal.signal(number, handler)


@pytest.mark.both_products
def test_guide_works_leaves_nothing_and_is_recognizable_in_the_audit_log(site: Site, tmp_path: Path) -> None:
    before, offset = site.list_leftovers(), site.audit_log.stat().st_size
    (tmp_path / "custodes").write_bytes(zipapp.build(sys.executable, compiled=False))
    agent = [sys.executable, "-IS", tmp_path / "custodes"]
    subprocess.run([*agent, *write_config(site.config, tmp_path)], check=True)
    report = site.run()
    assert (report["problem"], report["warnings"]) == (None, [])
    assert set(report["steps"]) >= {"login", "read", "write", "certificate", "revoke"}
    paths = {json.loads(line)["request"]["path"] for line in site.audit_log.read_bytes()[offset:].splitlines()}
    assert {path for path in paths if "custodes-canary" not in path.split("/")} == {"auth/approle/login"}
    assert site.list_leftovers() == before
    assert len(site.root.read("custodes-canary/metadata/write/host")["data"]["versions"]) == 1
    assert 'vault_canary_step_failed{vault="production",step="write"} 0' in site.metrics.read_text()


def test_service_token_is_revoked_after_success_and_after_a_failed_step(site: Site) -> None:
    vault, before = site.with_service_token(), site.list_leftovers()
    assert site.run(vault=vault)["problem"] is None
    assert site.run(vault=vault, write_path="custodes-canary/denied")["failed_step"] == "write"
    assert 'vault_canary_step_failed{vault="production",step="write"} 1' in site.metrics.read_text()
    assert site.list_leftovers() == before


@pytest.mark.parametrize("batch", [True, False])
def test_sigterm_revokes_and_reports_no_failure(site: Site, monkeypatch: pytest.MonkeyPatch, batch: bool) -> None:
    name = "issue_credential" if site.config["credential_path"] else "issue_certificate"
    step = getattr(Steps, name)
    monkeypatch.setattr(Steps, name, lambda self: (signal.raise_signal(signal.SIGTERM), step(self)))
    vault, before = site.config["vault"] if batch else site.with_service_token(), site.list_leftovers()
    site.metrics.unlink(missing_ok=True)
    assert site.run(vault=vault)["problem"] == "A signal stopped the run before the step revoke."
    assert site.list_leftovers() == before
    assert not site.metrics.exists()


@pytest.mark.parametrize("version", ["1", "2"])
def test_never_overwrites_another_secret(site: Site, version: str) -> None:
    mount = "custodes-canary" if version == "2" else "team/kv1"
    if version == "1":
        site.root.sys.enable_secrets_engine("kv", path=mount)
    kv = getattr(site.root.secrets.kv, f"v{version}")
    kv.create_or_update_secret("custodes-canary/real", {"password": "real"}, mount_point=mount)
    real = f"{mount}/custodes-canary/real"
    for _run in range(2):
        assert site.run(vault=site.as_root(), read_path=real, write_path=f"{real}-not")["problem"] is None
    assert "did not write" in site.run(vault=site.as_root(), write_path=real)["problem"]
    if version == "2":
        kv.delete_latest_version_of_secret("custodes-canary/real", mount_point=mount)
        assert "did not write" in site.run(vault=site.as_root(), write_path=real)["problem"]
        kv.undelete_secret_versions("custodes-canary/real", [1], mount_point=mount)
    assert "'password': 'real'" in str(site.root.read(real if version == "1" else f"{mount}/data/custodes-canary/real"))


def test_works_with_required_cas_and_warns_if_the_mount_keeps_more_versions(site: Site) -> None:
    site.root.write_data("custodes-canary/config", data={"max_versions": 5, "cas_required": True})
    reports = [site.run(write_path="custodes-canary/write/kept") for _run in range(3)]
    site.root.write_data("custodes-canary/config", data={"max_versions": 0, "cas_required": False})
    assert reports[-1]["problem"] is None
    assert reports[-1]["warnings"][0].startswith("Vault keeps 2 versions")


def test_refuses_a_role_that_stores_certificates(site: Site) -> None:
    site.root.write_data("pki/roles/storing", data={"allow_any_name": True, "key_type": "ec"})
    before = site.list_leftovers()
    assert "no_store=true" in site.run(vault=site.as_root(), certificate_path="pki/issue/storing")["problem"]
    assert site.list_leftovers() == before


@pytest.mark.openbao
def test_policy_cannot_revoke_other_leases(site: Site) -> None:
    lease = site.root.read("database/creds/readonly")["lease_id"]
    client = site.cluster.leader().client()
    client.auth.approle.login(site.config["vault"]["role_id"], site.config["vault"]["secret_id"])
    with pytest.raises(hvac.exceptions.Forbidden):
        client.write_data("sys/leases/revoke/database/creds/custodes-canary/x", data={"lease_id": lease})


def test_stopped_process_fails_the_login_and_the_heartbeat(
    site: Site, lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    heartbeat = {"url": f"{lab.receiver.http}/canary"}
    site.run(heartbeat=heartbeat)
    monkeypatch.setattr(canary, "STEP_SECONDS", 0.2)
    monkeypatch.setattr(canary, "LATE_SECONDS", 0)
    site.cluster.nodes[0].pause()
    try:
        assert site.run(heartbeat=heartbeat)["failed_step"] == "login"
    finally:
        site.cluster.nodes[0].resume()
    assert [len(lab.receiver.arrived(name)) for name in ("canary", "canary/fail")] == [1, 1]


def test_a_created_login_can_do_all_steps_and_is_the_only_one_of_its_host(site):
    admin = VaultClient(Connection.from_options(site.config["vault"]), site.cluster.root_token)
    steps = {"read_path": "custodes-canary/other", "write_path": "custodes-canary/write/Host.1"}
    paths = login.Paths(*steps.values(), site.config["certificate_path"], site.config["credential_path"])
    assert login.grant(admin, "Host.1", paths, None, write=False) == (True, None, None, None)
    lost = login.grant(admin, "Host.1", paths, None, write=True)
    granted = login.grant(admin, "Host.1", paths, "unknown", write=True)
    assert not login.grant(admin, "Host.1", paths, granted.secret_id, write=True).changed

    def run(secret_id):
        options = {"mount_point": login.AUTH_MOUNT, "role_id": granted.role_id, "secret_id": secret_id}
        return site.run(vault={**site.config["vault"], **options}, **steps)["problem"]

    assert not run(granted.secret_id)
    assert run(lost.secret_id)
    login.revoke(admin, "Host.1")
    assert run(granted.secret_id)

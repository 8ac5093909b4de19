# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the canary's time limits, retries and cleanup with a simulated Vault and clock."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    Code,
    ConfigError,
    VaultApiError,
    VaultPermissionError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import job as canary
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites

READ, CREDENTIAL, REVOKE = "kv/custodes-canary", "db/creds/c", "sys/leases/revoke/db/creds/c/1"
CONFIG = {
    "vault": {"url": "https://vault:8200", "auth_method": "token", "token": "t"},
    "read_path": READ,
    "credential_path": CREDENTIAL,
}
NO_LEADER = VaultUnreachableError("the node has no leader").with_code(Code.NOT_PROCESSED)


class Vault:
    """A client and a clock. `faults` maps a path to a function that runs before the response."""

    def __init__(self, directory: Path) -> None:
        self.metrics = directory / "canary.prom"
        self.settings = Settings.from_config(
            {**CONFIG, "state_directory": str(directory), "metrics_file": str(self.metrics)}
        )
        self.now, self.owns_token = 0.0, False
        self.paths: list[str] = []
        self.faults: dict[str, Callable[[], object]] = {}

    def request(self, _method: str, path: str, **_options: Any) -> dict[str, Any]:
        self.paths.append(path)
        self.faults.get(path, lambda: None)()
        return {"data": {"path": "kv/", "type": "kv"}, "lease_id": f"{CREDENTIAL}/1"}

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def fail(self, path: str, error: Exception, until: float = 1000) -> None:
        def fault() -> None:
            if self.now < until:
                raise error

        self.faults[path] = fault

    def run(self) -> dict[str, Any]:
        return canary.Run(self.settings, cast("Any", self), self.sleep, lambda: self.now).execute()


@pytest.fixture
def vault(tmp_path: Path) -> Vault:
    return Vault(tmp_path)


@pytest.mark.parametrize("path", [READ, CREDENTIAL, REVOKE])
@pytest.mark.parametrize(("seconds", "fails"), [(8, False), (11, True)])
def test_retries_outlast_only_a_short_election(vault: Vault, path: str, seconds: int, fails: bool) -> None:
    vault.fail(path, NO_LEADER, seconds)
    assert bool(vault.run()["failed_step"]) == fails


@pytest.mark.parametrize(
    ("path", "error"),
    [
        (READ, VaultPermissionError("denied")),
        (CREDENTIAL, VaultApiError("internal error", 500)),
        (CREDENTIAL, VaultUnreachableError("the connection was lost")),
    ],
)
def test_does_not_repeat_a_refusal_or_a_request_that_may_have_created_a_lease(
    vault: Vault, path: str, error: Exception
) -> None:
    vault.fail(path, error)
    assert str(error) in vault.run()["problem"]
    assert vault.paths.count(path) == 1
    assert vault.settings.connection.retries == 0


def test_slow_steps_share_one_limit_and_the_cleanup_follows_the_metrics(vault: Vault) -> None:
    vault.faults = {path: lambda: vault.sleep(9) for path in (READ, CREDENTIAL)}

    def fail_until_reported() -> None:
        if not vault.metrics.exists():
            raise NO_LEADER

    vault.faults[REVOKE] = fail_until_reported
    report = vault.run()
    assert (report["failed_step"], report["warnings"]) == ("revoke", [])
    assert vault.now <= 120 - (61 + 15 + 10 + 10)


def test_abandons_a_request_that_hangs_and_revokes_its_late_lease(
    vault: Vault, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent, awaited, lock = threading.Event(), threading.Event(), threading.Lock()

    def acquire(blocking: bool = True, timeout: float = 0) -> bool:
        """Let the response arrive only while the cleanup waits for it."""
        if timeout and sent.wait(60):
            awaited.set()
        return lock.acquire(blocking and timeout > 0)

    run = canary.Run(vault.settings, cast("Any", vault), vault.sleep, lambda: vault.now)
    monkeypatch.setattr(run, "_in_flight", SimpleNamespace(acquire=acquire, release=lock.release))
    # Only the step that hangs has a short limit.
    vault.faults[READ] = lambda: vault.sleep(canary.RUN_SECONDS - 0.05)
    vault.faults[CREDENTIAL] = lambda: (sent.set(), awaited.wait(60))
    assert run.execute()["failed_step"] == "credential"
    assert vault.paths[-1] == REVOKE


def test_reports_a_lease_that_remains(vault: Vault) -> None:
    vault.fail(REVOKE, VaultPermissionError("denied"))
    (point,) = vault.run()["remarks"]
    assert point["kind"] == "open_point"
    assert "lease" in point["text"]
    assert "denied" in point["text"]


def test_refuses_a_second_cluster_by_name(vault: Vault, tmp_path: Path) -> None:
    vault.run()
    canary.check_single_cluster(vault.settings)
    with pytest.raises(ConfigError, match="Cannot probe 'dr': this host already probes the Vault cluster 'vault:8200'"):
        canary.check_single_cluster(Settings.from_config({**CONFIG, "state_directory": str(tmp_path), "name": "dr"}))


@pytest.mark.parametrize(
    "change",
    [
        {"write_path": "secret/app/database"},
        {"write_path": "secret/custodes-canary/../app"},
        {"read_path": ""},
        {"certificate_path": "pki/root/generate/internal", "common_name": "a"},
        {"vault": {"url": "https://vault:8200"}},
        {"heartbeat": {"url": "ftp://a"}},
        {"name": 1},
        {"typo": "a"},
    ],
)
def test_names_the_invalid_option(change: dict[str, Any]) -> None:
    with pytest.raises(ConfigError, match=f"'{next(iter(change))}"):
        Settings.from_config({**CONFIG, "state_directory": "/state", **change})


@pytest.mark.parametrize(
    ("host", "record", "pauses"),
    [
        ("127.0.0.1", {"site": "b"}, True),
        ("127.0.0.1", {"site": "a", "active": "b"}, True),
        ("127.0.0.1", {"site": "b", "active": "b"}, False),
        ("127.0.0.1", {"site": "b", "follows": True}, False),
        ("elsewhere", {"site": "b"}, False),
    ],
)
def test_pauses_only_if_it_probes_its_own_stopped_standby(vault, tmp_path, monkeypatch, host, record, pauses):
    monkeypatch.setattr(sites, "RECORD_FILE", str(tmp_path / "site.json"))
    sites.write_site(record, sites.RECORD_FILE)
    if host == "elsewhere":
        probe = mock.MagicMock()
        probe.__enter__.return_value.getsockname.return_value = ("192.0.2.1", 5)
        monkeypatch.setattr(canary.socket, "socket", lambda *_: probe)
        monkeypatch.setattr(canary.socket, "getaddrinfo", lambda *_: [(2, 2, 0, "", ("192.0.2.2", 1))])
    vault.settings = replace(vault.settings, connection=replace(vault.settings.connection, url=f"https://{host}:8200"))
    assert vault.run()["problem"] is None
    metrics = vault.metrics.read_text()
    assert (not vault.paths, "vault_canary_standby" in metrics, "step_failed" not in metrics) == (pauses,) * 3
    assert "vault_canary_last_run_timestamp_seconds" in metrics

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Task results are converted to the result of a drill part."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import results
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.isolation import list_vault_ports, resolve

RECOVERY = {
    "rto_seconds": 14.2,
    "rpo_seconds": 3600.0,
    "snapshot": {"path": "/x/prod-b.snap", "taken_at": "2026-11-27T08:00:00+00:00", "sha256": "ab"},
    "secrets": [{"readable": True}, {"readable": False}],
    "rejected_snapshots": [{"path": "s3/prod-c.snap", "problem": "SHA256SUMS do not match."}],
}


def test_vault_recovery_result() -> None:
    result = results.vault_result(RECOVERY, "/x/recovery-1.json", 6)
    assert result["measured"] == 14.2
    assert result["measurements"] == {"rto_seconds": 14.2, "rpo_seconds": 3600.0}
    assert result["evidence"][:2] == [
        "snapshot prod-b.snap of 2026-11-27T08:00:00+00:00, SHA-256 ab",
        "1 of 2 canary reads succeeded",
    ]


def test_vault_result_lists_the_checks_that_did_not_run() -> None:
    record = {**RECOVERY, "postcheck": {"unchecked": ["audit devices"]}}
    assert "not checked: audit devices" in results.vault_result(record, "r", 1)["evidence"]


def test_the_restore_test_of_the_snapshot_is_a_measurement() -> None:
    snapshot = {"path": "a", "taken_at": "", "sha256": "", "restore_test": {"result": "passed", "seconds": 12}}
    assert (
        results.vault_result({**RECOVERY, "snapshot": snapshot}, "r", 1)["measurements"]["restore_test_seconds"] == 12
    )


def test_vault_snapshot_of_unknown_age() -> None:
    assert results.vault_result({**RECOVERY, "rpo_seconds": None}, "r", 1)["measurements"] == {"rto_seconds": 14.2}


def test_log_result_measures_the_slowest_host() -> None:
    markers = [{"item": "app-1", "marker": "m1"}, {"item": "app-2", "marker": "m2"}]
    searches = [{"backends": {"two": {"age": 1.5}}}, {"backends": {"two": {"age": 0.0}}}]
    result = results.logs_result(markers, searches, "two")
    assert result["measured"] == 1.5
    assert result["evidence"] == ["app-1: m1 in two after 1.5 s", "app-2: m2 in two after 0 s"]


def test_certificate_result() -> None:
    result = results.certificates_result(
        [{"serial": "1"}, {"serial": "2"}],
        {"rc": 1},
        [{"serial": "3", "issuer": "CN=a", "not_before": "2027", "anchor": {"fingerprint_sha256": "ab"}}],
        2.5,
    )
    assert result["measured"] == 2.5
    assert result["evidence"][2] == "new serial 3 from CN=a, valid from 2027, root SHA-256 ab"


def test_alert_result() -> None:
    arrival = {"arrived_at": 45.25, "alert_id": "Q1"}
    assert results.alert_result(5.0, arrival, "PrometheusDown") == {
        "measured": 40.25,
        "evidence": ["PrometheusDown: Q1"],
    }


def test_vault_ports() -> None:
    endpoints = list_vault_ports(["https://a:8200", "https://[::1]:9", "https://b"])
    assert [(endpoint["host"], endpoint["port"]) for endpoint in endpoints] == [
        ("a", 8200),
        ("a", 8201),
        ("::1", 9),
        ("::1", 10),
        ("b", 443),
        ("b", 8200),
        ("b", 8201),
    ]
    with pytest.raises(AnsibleFilterError, match="is not a valid address of a Vault node"):
        list_vault_ports(["a"])


def test_names_are_resolved_to_addresses(monkeypatch: pytest.MonkeyPatch) -> None:
    endpoints = resolve([{"host": "localhost", "port": 1}, {"host": "192.0.2.7", "port": 2}])
    assert {"host": "localhost", "port": 1, "address": "localhost"} in endpoints
    assert {"host": "localhost", "port": 1, "address": "127.0.0.1"} in endpoints
    assert [endpoint["address"] for endpoint in endpoints if endpoint["port"] == 2] == ["192.0.2.7"]
    monkeypatch.setattr("socket.getaddrinfo", Mock(side_effect=OSError("unknown name")))
    with pytest.raises(AnsibleFilterError, match=r"Cannot resolve no-such-host\.invalid on the controller"):
        resolve([{"host": "no-such-host.invalid", "port": 1}])

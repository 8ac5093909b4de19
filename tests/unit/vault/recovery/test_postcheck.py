# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the checks after a recovery, with a simulated Vault."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultUnreachableError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.postcheck import (
    Postcheck,
    check_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from unit.vault_api.fake import OTHER, URL, FakeVault, errors, node


@pytest.mark.parametrize(
    ("snapshot", "is_reported"),
    [({}, True), ({"key_counts": {"audit": 1}}, True), ({"key_counts": {"core": 1}}, False)],
    ids=["quorum recovery", "snapshot with an audit device", "snapshot without one"],
)
def test_audit_device_that_does_not_run(vault: FakeVault, snapshot: dict[str, Any], is_reported: bool) -> None:
    vault.on("GET", "sys/audit", {"data": {"file/": {}}})
    vault.on("POST", "sys/audit-hash/file", errors("unknown audit backend"), 400)
    for path in ("sys/mounts", "sys/auth"):
        vault.on("GET", path, {"data": {}})
    result = Postcheck(Survey(vault.client(URL)), snapshot).run(0, namespaces=False, databases=False)
    assert result["unchecked"] == []
    assert ("The audit device file/ is enabled but not running" in str(result["problems"])) is is_reported


@pytest.mark.parametrize(
    ("body", "status", "finding"),
    [
        ({"data": {"token_reviewer_jwt_set": True}}, 200, "auth/apps/ has"),
        ({"data": {"token_reviewer_jwt_set": False}}, 200, ""),
        ({"data": {}}, 200, "auth/apps/ may have"),
        (errors("permission denied"), 403, "auth/apps/ may have"),
        (errors(), 404, ""),
    ],
)
def test_restore_to_pods_names_a_stored_reviewer_token(vault: FakeVault, body: Any, status: int, finding: str) -> None:
    vault.on("GET", "sys/mounts", {"data": {}}).on("GET", "sys/auth", {"data": {"apps/": {"type": "kubernetes"}}})
    vault.on("GET", "auth/apps", {"help": ""}).on("GET", "auth/apps/config", body, status)
    checks = Postcheck(Survey(vault.client(URL)), {"key_counts": {"core": 1}}, "bao")
    found = checks.run(0, namespaces=False, databases=False)
    assert [finding in fix["advice"] for fix in found["fixes"]] == [True] * bool(finding)
    assert (found["problems"], found["unchecked"]) == ([], found["limits"])


def test_the_token_does_not_follow_a_leader_that_is_not_listed(
    vault: FakeVault, monkeypatch: pytest.MonkeyPatch
) -> None:
    node(vault, URL, 429, leader=OTHER)
    node(vault, OTHER)
    monkeypatch.setattr(client, "attempts", lambda *_limits: range(2))
    with pytest.raises(VaultUnreachableError, match="is the leader of its cluster"):
        check_cluster(vault.client(URL), [URL], {}, "2026-11-24T02:00:00Z", databases=False)
    assert vault.tokens_at(OTHER) == set()

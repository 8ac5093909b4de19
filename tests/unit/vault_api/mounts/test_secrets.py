# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test whether secrets are readable, with the answers of Vault 1.21."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultApiError,
    VaultAuthError,
    VaultSealedError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import (
    SecretCheck,
    check_secret,
)
from unit.vault_api.fake import FakeVault, errors, refused

PREFLIGHT = errors("preflight capability check returned 403, please ensure client's policies grant access to path")
VALUE = "hunter2hunter2"


def mount(vault: FakeVault, path: str, prefix: str, version: str | None) -> None:
    data = {"path": prefix, "type": "kv", "options": {"version": version} if version else None}
    vault.on("GET", f"sys/internal/ui/mounts/{path}", {"data": data})


def check(vault: FakeVault, path: str, **options: Any) -> SecretCheck:
    return check_secret(vault.client(token="hvs.t"), path, **options)


class TestKv:
    @pytest.mark.parametrize("path", ["secret/app/db", "/secret/app/db/", "secret/data/app/db"])
    def test_reads_version_2(self, vault: FakeVault, path: str) -> None:
        mount(vault, path.strip("/"), "secret/", "2")
        data = {"data": {"user": "app", "password": VALUE}, "metadata": {"version": 7}}
        vault.on("GET", "secret/data/app/db", {"data": data})
        secret_check = check(vault, path)
        assert (secret_check.readable, secret_check.problem, secret_check.kind, secret_check.version) == (
            True,
            None,
            "kv2",
            7,
        )
        assert secret_check.fields == ["password", "user"]

    def test_reads_version_2_from_a_nested_mount(self, vault: FakeVault) -> None:
        mount(vault, "team/kv/app", "team/kv/", "2")
        vault.on("GET", "team/kv/data/app", {"data": {"data": {"a": 1}, "metadata": {"version": 1}}})
        assert check(vault, "team/kv/app").readable

    @pytest.mark.parametrize("version", ["1", None])
    def test_reads_version_1(self, vault: FakeVault, version: str | None) -> None:
        mount(vault, "kv/data/app", "kv/", version)
        vault.on("GET", "kv/data/app", {"data": {"a": VALUE}, "lease_id": "", "lease_duration": 2764800})
        secret_check = check(vault, "kv/data/app")
        assert (secret_check.readable, secret_check.kind, secret_check.fields) == (True, "kv1", ["a"])
        assert (
            secret_check.version,
            secret_check.lease_id,
            secret_check.lease_duration,
            secret_check.lease_revoked,
        ) == (None, None, None, None)

    def test_reads_a_secret_without_permission_for_the_mount(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/internal/ui/mounts/kv/app", PREFLIGHT, 403).on("GET", "kv/app", {"data": {"a": 1}})
        assert check(vault, "kv/app").readable


class TestValues:
    def test_returns_values_only_on_request(self, vault: FakeVault) -> None:
        mount(vault, "kv/app", "kv/", "1")
        vault.on("GET", "kv/app", {"data": {"a": VALUE}})
        assert check(vault, "kv/app").values is None
        assert check(vault, "kv/app", values=True).values == {"a": VALUE}

    def test_repr_hides_the_values(self, vault: FakeVault) -> None:
        mount(vault, "kv/app", "kv/", "1")
        vault.on("GET", "kv/app", {"data": {"a": VALUE}})
        assert VALUE not in repr(check(vault, "kv/app", values=True))


class TestDynamic:
    def issue(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/internal/ui/mounts/database/creds/ro", {"data": {"path": "database/", "options": None}})
        lease = {"lease_id": "database/creds/ro/abc", "lease_duration": 3600}
        vault.on("GET", "database/creds/ro", {"data": {"username": "v-ro", "password": VALUE}, **lease})

    def test_revokes_the_lease(self, vault: FakeVault) -> None:
        self.issue(vault)
        vault.on("POST", "sys/leases/revoke", status=204)
        secret_check = check(vault, "database/creds/ro")
        assert (secret_check.readable, secret_check.kind, secret_check.fields) == (
            True,
            "dynamic",
            ["password", "username"],
        )
        assert (secret_check.lease_id, secret_check.lease_duration) == ("database/creds/ro/abc", 3600)
        assert secret_check.lease_revoked is True
        assert vault.seen[-1].json == {"lease_id": "database/creds/ro/abc", "sync": True}

    @pytest.mark.parametrize("failure", [{"body": errors("permission denied"), "status": 403}, {"raises": refused()}])
    def test_reports_a_lease_that_cannot_be_revoked(self, vault: FakeVault, failure: dict[str, Any]) -> None:
        self.issue(vault)
        vault.on("POST", "sys/leases/revoke", **failure)
        secret_check = check(vault, "database/creds/ro")
        assert (secret_check.readable, secret_check.lease_revoked) == (True, False)


class TestNotReadable:
    @pytest.mark.parametrize(
        ("status", "body", "expected"),
        [
            (404, errors(), "The secret secret/app does not exist at https://vault-1:8200"),
            # A deleted secret has metadata but no data.
            (
                404,
                {"data": {"data": None, "metadata": {"version": 1, "deletion_time": "2026"}}},
                "The secret secret/app does not exist at",
            ),
            (200, {"data": {"data": None, "metadata": {"version": 1}}}, "has no fields: it is deleted or empty"),
            (200, {"data": {"data": {}, "metadata": {"version": 1}}}, "has no fields"),
            (403, errors("permission denied"), "permission denied"),
            (500, errors("disk on fire"), "HTTP 500: disk on fire"),
        ],
    )
    def test_reports_the_reason(self, vault: FakeVault, status: int, body: Any, expected: str) -> None:
        mount(vault, "secret/app", "secret/", "2")
        vault.on("GET", "secret/data/app", body, status)
        secret_check = check(vault, "secret/app")
        assert (secret_check.readable, secret_check.fields, secret_check.values) == (False, [], None)
        assert expected in str(secret_check.problem)

    def test_reports_a_missing_mount(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/internal/ui/mounts/nope/x", PREFLIGHT, 403)
        vault.on("GET", "nope/x", errors('no handler for route "nope/x". route entry not found.'), 404)
        secret_check = check(vault, "nope/x")
        assert (secret_check.readable, secret_check.path) == (False, "nope/x")


@pytest.mark.parametrize(
    ("answer", "kind"),
    [
        ({"body": errors("Vault is sealed"), "status": 503}, VaultSealedError),
        (
            {"body": errors("2 errors occurred:\n\t* permission denied\n\t* invalid token\n"), "status": 403},
            VaultAuthError,
        ),
        ({"raises": refused()}, VaultUnreachableError),
        # A standby that has no connection to its leader yet.
        ({"status": 307, "headers": {"Location": "https://vault-2:8200/v1/kv/app"}}, VaultApiError),
        (
            {"body": errors("local node not active but active cluster node not found"), "status": 500},
            VaultUnreachableError,
        ),
    ],
)
@pytest.mark.parametrize("at", ["mount", "read"])
def test_raises_if_the_server_is_unavailable(
    vault: FakeVault, answer: dict[str, Any], kind: type[Exception], at: str
) -> None:
    if at == "mount":
        vault.on("GET", "sys/internal/ui/mounts/kv/app", **answer)
    else:
        mount(vault, "kv/app", "kv/", "1")
        vault.on("GET", "kv/app", **answer)
    with pytest.raises(kind):
        check(vault, "kv/app")


def test_refusal_of_a_proxy_affects_only_its_secret(vault: FakeVault) -> None:
    vault.on("GET", "sys/internal/ui/mounts/kv/a", b"<html>", 403).on("GET", "kv/a", b"<html>", 403)
    assert "not from Vault" in str(check_secret(vault.client(token="hvs.t"), "kv/a").problem)

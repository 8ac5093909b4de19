# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that requests wait for a rate limit."""

from __future__ import annotations

import io
from contextlib import suppress

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultError, VaultRateLimitError
from ansible_collections.custodes.security_dr.plugins.module_utils.stores.s3_client import make_client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from botocore.awsrequest import AWSResponse
from unit.vault.fake import URL, FakeVault, errors
from urllib3 import HTTPResponse

QUOTA = errors('request path "login": rate limit quota exceeded')


@pytest.mark.parametrize(
    ("retry_after", "expected"),
    [
        ("40", [40, 40]),
        ("3600", []),
        ("", [1, 1, 2, 4, 8, 15, 15, 15, 15]),
        ("Sun, 06 Nov 1994 08:49:37 GMT", [1] * 90),
    ],
)
def test_write_request_waits_as_long_as_the_server_asks_up_to_a_limit(
    vault: FakeVault, retry_after: str, expected: list[int]
) -> None:
    slept: list[float] = []
    vault.on("POST", "login", QUOTA, 429, headers={"Retry-After": retry_after})
    with pytest.raises(VaultRateLimitError, match="credentials were not checked"):
        VaultClient(Connection(URL), sleep=slept.append).request("POST", "login")
    assert slept == expected


def test_other_requests_with_status_429_are_sent_once(vault: FakeVault) -> None:
    vault.on("GET", "sys/health", {"standby": True}, 429, headers={"Retry-After": "1"})
    vault.on("POST", "issue", errors("lease count quota exceeded"), 429)
    client = vault.client(retries=2)
    client.status("sys/health")
    with suppress(VaultError):
        client.request("POST", "issue")
    assert len(vault.seen) == 2


def test_rejected_upload_is_sent_again_from_its_start(vault: FakeVault) -> None:
    vault.on("POST", "restore", QUOTA, 429).on("POST", "restore", status=204)
    vault.client(retries=2).upload("restore", io.BytesIO(b"snapshot"), 1)
    assert [request.body for request in vault.seen] == [b"snapshot"] * 2


def test_s3_request_waits_as_requested(monkeypatch: pytest.MonkeyPatch) -> None:
    slept: list[float] = []
    monkeypatch.setattr("time.sleep", slept.append)
    client = make_client({"bucket": "abc", "region": "eu", "access_key": "a", "secret_key": "s"}, 1, retries=2)
    responses = [AWSResponse("", status, {"Retry-After": "7"}, HTTPResponse(io.BytesIO())) for status in (204, 429)]
    client.meta.events.register("before-send", lambda **_event: responses.pop())
    client.delete_object(Bucket="abc", Key="k")
    assert slept == [7]

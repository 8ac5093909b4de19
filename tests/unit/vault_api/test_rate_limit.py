# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that requests wait for a rate limit."""

from __future__ import annotations

import io
from contextlib import suppress
from threading import current_thread, main_thread

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultError, VaultRateLimitError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import make_client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import wait_for
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.join import choose_join_pause
from botocore.awsrequest import AWSResponse
from unit.vault.stores.test_s3_store import answer_requests
from unit.vault_api.fake import OTHER, URL, Answer, FakeVault, errors, node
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


def test_polling_waits_for_a_quota_that_is_smaller_than_one_query(vault, clock, monkeypatch):
    node(vault, URL, 200)
    answer, intervals = vault.answer, []

    def allow_two_in_five_seconds(request):
        intervals.append(clock.now // 5)
        return answer(request) if intervals.count(intervals[-1]) <= 2 else Answer(429, QUOTA)

    monkeypatch.setattr(vault, "answer", allow_two_in_five_seconds)
    poller = VaultClient(Connection(URL).for_polling(), sleep=clock.sleep)
    assert wait_for([poller], "serving", 60, 0.1, clock.sleep, clock.monotonic).leader_address == URL


def test_polling_leaves_the_quota_of_the_leader_to_a_joining_node(vault, clock):
    node(vault, URL, 200)
    node(vault, OTHER, 501)

    def join_after_ten_seconds(seconds):
        clock.sleep(seconds)
        if sum(clock.slept) == 10:
            node(vault, OTHER, 429)

    wait_for([vault.client(URL), vault.client(OTHER)], "serving", 60, 0.5, join_after_ten_seconds, clock.monotonic)
    assert [request.node for request in vault.sent("GET", "sys/leader")].count(URL) == 2
    assert sum(clock.slept) == 10


@pytest.mark.parametrize(
    ("quota", "seconds"),
    [({}, 5), ({"block_interval": 10}, 15), ({"interval": 3600}, 90), ({"rate": 100}, 0), ({"path": "secret/"}, 0)],
)
def test_followers_take_turns_only_if_their_joins_can_use_up_a_quota(quota, seconds):
    assert choose_join_pause([{"path": "", "rate": 2, "interval": 5, "block_interval": 0, **quota}], 2) == seconds


def test_s3_request_waits_as_requested(monkeypatch: pytest.MonkeyPatch) -> None:
    slept: list[float] = []
    # The abandoned requests of other tests may still sleep in their threads.
    monkeypatch.setattr("time.sleep", lambda seconds: current_thread() is main_thread() and slept.append(seconds))
    client = make_client({"bucket": "abc", "region": "eu", "access_key": "a", "secret_key": "s"}, 1, retries=2)
    responses = [AWSResponse("", status, {"Retry-After": "7"}, HTTPResponse(io.BytesIO())) for status in (204, 429)]
    answer_requests(client, lambda **_event: responses.pop())
    client.delete_object(Bucket="abc", Key="k")
    assert slept == [7]

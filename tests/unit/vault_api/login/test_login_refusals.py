# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test when a new token counts as refused."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import refusals
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.refusals import find_token_refusal
from unit.vault_api.fake import errors

PROBE = "sys/internal/ui/mounts"


@pytest.fixture(autouse=True)
def _short_wait(monkeypatch):
    monkeypatch.setattr(refusals, "_REPLICATION_SECONDS", 0.5)
    monkeypatch.setattr(refusals, "_POLL_SECONDS", 0.05)


def deny_at_first(vault, *, is_leader):
    vault.on("GET", "sys/leader", {"is_self": is_leader})
    vault.clear("GET", PROBE).on("GET", PROBE, errors("permission denied"), 403)
    return [vault.client(token="hvs.new")]


def test_standby_that_learns_of_the_new_token_later_has_not_refused_it(vault):
    nodes = deny_at_first(vault, is_leader=False)
    vault.on("GET", PROBE, {"data": {}})
    assert find_token_refusal(nodes, is_new=True) is None


def test_standby_that_never_accepts_the_new_token_has_refused_it(vault):
    refusal = find_token_refusal(deny_at_first(vault, is_leader=False), is_new=True)
    assert "refuses the new token" in str(refusal)


def test_leader_is_asked_only_once(vault):
    assert find_token_refusal(deny_at_first(vault, is_leader=True), is_new=True)
    assert len(vault.sent("GET", PROBE)) == 1

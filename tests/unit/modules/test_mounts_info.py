# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The check of the mounts before and after a change of the servers. The server is simulated."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RISKS, Consent, load_risk
from unit.modules.runner import Runner
from unit.vault_api.fake import URL, errors, node

UPGRADE = {"product": "OpenBao", "version": "2.7.2"}


@pytest.fixture
def run(vault, capsys):
    node(vault, URL, version="2.6.2")
    vault.on("GET", "sys/mounts", {"data": {"staff/": {"type": "ldap"}}})
    vault.on("GET", "sys/auth", {"data": {}})
    vault.on("GET", "staff", {"data": {}})
    return Runner(
        capsys, "vault.node.api_tasks.check_mounts", nodes=[URL], product="OpenBao", token="hvs.theToken", retries=0
    )


def deny(vault):
    vault.clear("GET", "sys/mounts").on("GET", "sys/mounts", errors("permission denied"), status=403)


def list_kinds(result):
    return [remark["kind"] for remark in result.get("remarks", ())]


@pytest.mark.parametrize(("is_denied", "name"), [(False, "dead_mounts"), (True, "unchecked_mounts")])
def test_a_version_that_can_break_a_mount_is_a_risk(run, vault, is_denied, name):
    if is_denied:
        deny(vault)
    (risk,) = run.fails(**UPGRADE)[RISKS]
    assert risk["name"].partition(":")[0] == name
    consents = [Consent(read={"vault_server_accept_dead_mounts": value}.get) for value in (True, "true", False, None)]
    assert [consent.is_accepted(load_risk(risk)) for consent in consents] == [True, True, False, False]


def test_a_version_with_the_same_plugins_needs_no_login(run, vault):
    deny(vault)
    assert not run(product="OpenBao", version="2.6.3").get("failed")


def test_a_dead_mount_after_a_restart_is_an_open_point(run, vault):
    assert list_kinds(run()) == []
    vault.clear("GET", "staff").on("GET", "staff", errors("route entry found, but backend is nil"), status=404)
    assert list_kinds(run.fails()) == ["open_point"]


@pytest.mark.parametrize(("earlier", "kind"), [("2.6.2", "note"), ("2.5.0", "open_point")])
def test_untested_mounts_are_an_open_point_only_after_an_upgrade(run, vault, earlier, kind):
    deny(vault)
    assert list_kinds(run(earlier_versions=[earlier])) == [kind]

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which secret IDs of earlier kits a run destroys. Vault's lists are simulated."""

import time
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access, retirement


def issue(days_ago, holder=access.KIT_HOLDER):
    return {"creation_time": format_time(time.time() - days_ago * 86400), "metadata": {"holder": holder}}


@pytest.mark.parametrize(
    ("days", "is_changing", "ended"),
    [(10, False, []), (100, False, ["restore-test"]), (10, True, ["recovery", "restore-test"])],
)
def test_only_a_change_of_the_keys_ends_the_recovery_login_of_a_released_kit(monkeypatch, days, is_changing, ended):
    issued, destroyed = {"released": issue(200, ""), "earlier": issue(days), "own": issue(0)}, []
    monkeypatch.setattr(retirement, "find_missing_permissions", lambda *_arguments: {})
    monkeypatch.setattr(retirement.approle, "list_secret_ids", lambda *_arguments: issued)
    monkeypatch.setattr(retirement.approle, "look_up_secret_id", lambda *_arguments: issued["own"])

    def destroy(_method, path, json):
        destroyed.append((json["secret_id_accessor"], path.split("/")[3]))

    logins = {name: {"secret_id": "own"} for name in ("recovery", "restore-test")}
    retirement.Retirement(logins, is_changing).destroy_logins(SimpleNamespace(request=destroy))
    assert sorted(destroyed) == [("earlier", name) for name in logins] + [("released", name) for name in ended]

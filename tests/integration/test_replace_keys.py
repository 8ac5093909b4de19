# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the logins and the keys of protect_vault on a real server. The bucket, the host and the kit are simulated."""

import time
from contextlib import suppress
from datetime import UTC, datetime

import hvac
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError, VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import (
    SECRET_ID,
    SPARE_SECRET_ID,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.observation import list_kit_logins
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.takeover import (
    find_restored_logins,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.retirement import try_exposed_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import ControllerPlan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import approle
from integration.test_protect import handmade, user  # noqa: F401
from lab.processes import wait_for
from lab.stores import open_store
from unit.vault.protection.estate import carry

REPLACE = {"vault_protect_replace_keys": True, "vault_kit_new_password": "new"}


@pytest.fixture
def team(user, tmp_path):  # noqa: F811
    """A user after the first run."""

    def install(work):
        plan = work["hosts"][user.host.name]
        login = user.open_login(user.host.name, plan)
        if secret_id := login.grant(write=True).secret_id:
            login.settle(secret_id, is_installed=True)
        user.install(plan, secret_id or user.host.facts["credentials"][SECRET_ID])
        return user.back_up(work, tmp_path / "agent", min_interval=0)

    def run(**options):
        """Do the steps of the playbook, and return the open points of the last one."""
        # Vault and the manifests have whole seconds.
        started = int(time.time())
        wait_for("the next second", lambda: int(time.time()) > started)
        work = user.protect(**options)
        install(work)
        plan = signature.load(ControllerPlan, work["controller"])
        states = try_exposed_keys(plan.kit["variables"], plan.kit_stores)
        user.kit, remarks = plan.retirement.update_kit(plan.kit["variables"], states, time.time())
        remarks += plan.retirement.destroy_logins(user.root)[1]
        return [remark.text for remark in remarks if isinstance(remark, OpenPoint)]

    user.run, user.install_and_back_up = run, install
    assert run() == []
    return user


def list_working(team, kit, agent=""):
    """Return the names of the logins that Vault knows."""
    logins = list_kit_logins(kit) | {"snapshot": {"secret_id": agent or "none"}}
    return {
        name
        for name, login in logins.items()
        if approle.look_up_secret_id(team.root, "custodes", access.get_role(name), login["secret_id"])
    }


def open_first(kit):
    return open_store(kit["vault_recovery_store"][0])


def list_authentic(kit):
    store = open_first(kit)
    return [Keyring.of([store]).authenticates(store.read_manifest(one.name)) for one in store.list_snapshots()]


def is_forgeable(old, kit):
    forged = Keyring.of([open_first(old)]).authenticate({"taken_at": "2100-01-01T00:00:00Z"})
    return Keyring.of([open_first(kit)]).authenticates(forged)


ALL = {"recovery", "restore-test", "spare", "snapshot"}


def test_one_run_ends_the_access_of_the_old_kit_and_keeps_its_snapshots(team):
    old, agent = team.kit, team.host.facts["credentials"][SECRET_ID]
    assert list_working(team, old, agent) == ALL
    (open_point,) = team.run(**REPLACE)
    assert "still works" in open_point
    assert list_working(team, old, agent) == set()
    assert list_working(team, team.kit, team.host.facts["credentials"][SECRET_ID]) == ALL
    assert (list_authentic(team.kit), list_authentic(old)) == ([True, True], [False, True])
    assert not is_forgeable(old, team.kit)
    assert preview([open_first(team.kit)], 1, datetime.now(UTC), 2**30).vouched_by.value == "key"

    kit, credentials = team.kit, team.host.facts["credentials"]
    assert team.run() == [open_point]
    assert (team.kit, team.host.facts["credentials"]) == (kit, credentials)


@pytest.mark.parametrize("has_installed", [False, True])
def test_an_ordinary_run_ends_a_change_that_was_killed(team, tmp_path, has_installed):
    old, before = team.kit, team.protect()
    saved = []
    team.write_kit = lambda _password, kit: saved.append(kit["variables"])
    work = team.protect(**REPLACE)
    (team.kit,) = saved
    time.sleep(1)
    team.install_and_back_up(work) if has_installed else team.back_up(before, tmp_path / "agent", min_interval=0)
    assert list_authentic(team.kit) == [True, True]
    assert len(team.run()) == 1
    assert list_authentic(team.kit) == [True] * 3
    assert (list_working(team, old), is_forgeable(old, team.kit)) == (set(), False)


def test_an_unreachable_node_is_an_open_point_until_it_has_its_keys(team):
    old = team.kit
    open_points = team.run(**REPLACE, changes={"unreachable": {"vault-9": {"vault_api_addr": "https://vault-9"}}})
    assert any("vault-9" in text for text in open_points)
    assert (list_working(team, old), is_forgeable(old, team.kit)) == (set(), True)
    assert len(team.run()) == 1
    assert not is_forgeable(old, team.kit)


def test_a_log_key_in_the_variables_cannot_come_back(team):
    own = {"vault_store": {"url": team.url, "log_key": open_first(team.kit).log_key}}
    with pytest.raises(ProtectionError, match="Remove that option"):
        team.protect(**REPLACE, **own)
    team.run(**REPLACE)
    with pytest.raises(ProtectionError, match="Remove that option"):
        team.protect(**own)


@pytest.fixture
def age(monkeypatch):
    """Return a function after which the present logins are older than 90 days."""

    def set_limit():
        limit = int(time.time())
        monkeypatch.setattr(access, "is_aged", lambda issued_at: issued_at <= limit)

    return set_limit


def test_logins_are_due_after_90_days():
    assert [access.is_aged(time.time() - days * 86400) for days in (89, 91)] == [False, True]


def test_old_logins_are_replaced_and_that_of_a_released_kit_stays(team, age):
    released = approle.new_secret_id(team.root, "custodes", "recovery")
    old, agent = team.kit, team.host.facts["credentials"][SECRET_ID]
    assert team.run() == []
    assert approle.look_up_secret_id(team.root, "custodes", "recovery", released)
    age()
    assert team.run() == []
    assert list_working(team, old, agent) == set()
    assert list_working(team, team.kit, team.host.facts["credentials"][SECRET_ID]) == ALL
    assert len(team.list_secret_ids("recovery")) == 2
    assert approle.look_up_secret_id(team.root, "custodes", "recovery", released)
    assert open_first(team.kit).log_key == open_first(old).log_key


@pytest.mark.parametrize("options", [{}, REPLACE])
def test_the_data_of_day_one_is_taken_over_after_six_replacements(team, age, options):
    first = team.kit
    admin = hvac.Client(team.root.connection.url, team.root.token, verify=str(team.cluster.ca_file))
    admin.session.trust_env = False
    snapshot = admin.sys.take_raft_snapshot().content
    for _period in range(6):
        age()
        team.run(**options)
    admin.sys.restore_raft_snapshot(snapshot)

    def is_restored():
        with suppress(VaultError):
            return list_working(team, first)
        return False

    wait_for("the first logins are back", is_restored)
    route = {"url": team.root.connection.url, "ca_cert": str(team.cluster.ca_file), "proxies": {}}
    assert find_restored_logins(team.kit, route).logins == list_kit_logins(first)
    work = team.take_over()
    job = team.install(carry(work.hosts[team.host.name]))
    assert job["credentials"][SPARE_SECRET_ID] == first["vault_protect_spare_auth"]["secret_id"]
    assert team.log_in({**job["config"]["vault"], "secret_id": job["credentials"][SPARE_SECRET_ID]})
    assert any(isinstance(remark, OpenPoint) for remark in work.remarks) == bool(options)
    team.run()
    assert list_working(team, first) == set()

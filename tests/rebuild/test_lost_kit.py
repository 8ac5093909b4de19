# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A kit is stolen. The change of the keys is killed and misses a host, and the new kit recovers an earlier second."""

import re
import time
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import kit_key
from lab.processes import wait_for
from lab.sites import BUCKET, KIT_PASSWORD, check
from lab.total_loss import RECOVER, start_world
from rebuild import checks
from unit.closed_port import CLOSED

OLD_PASSWORD = "the password that was stolen"
REPLACE = {"vault_protect_replace_keys": True, "vault_kit_new_password": KIT_PASSWORD}


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


def start(world, password, inventory="inventory", **variables):
    variables = {**world.protection, "vault_kit_password": password, "vault_key_shares": [], **variables}
    return world.start("-i", inventory, "custodes.security_dr.protect_vault", cwd=world.home, **variables)


def list_logins(world):
    paths = [f"auth/custodes/role/{role}/secret-id?list=true" for role in ("recovery", "restore-test", "snapshot")]
    return {accessor for path in paths for accessor in world.ask(world.hosts[0], path)["keys"]}


@pytest.fixture(scope="module")
def stolen(world):
    key = world.s3.create_keys(BUCKET, "prod")[1]
    check(start(world, OLD_PASSWORD, vault_rpo=f"{checks.RPO}s", vault_kit_store_credentials=key).finish())
    kit_key.provide_key(world.kit, [OLD_PASSWORD])
    checks.write_after_last_snapshot(world, "archived")
    moment = int(time.time())
    wait_for("a later second", lambda: time.time() > moment + 1)
    world.write("apps/later", value="later")
    return SimpleNamespace(key=key, moment=format_utc(moment), logins=list_logins(world))


def test_the_present_password_is_no_new_one(world, stolen):
    finished = start(world, KIT_PASSWORD, **REPLACE | {"vault_kit_new_password": OLD_PASSWORD}).finish()
    assert (finished.rc, "already has the new password" in finished.flat_output) == (2, True), finished.output
    assert list_logins(world) == stolen.logins


@pytest.fixture(scope="module")
def changed(world, stolen):
    """The second run has a fresh workspace, and an inventory with a host that is down."""
    killed = start(world, OLD_PASSWORD, **REPLACE)
    wait_for("the agents change", lambda: "TASK [Install the agent" in killed.output or killed.has_ended, 200)
    assert not killed.has_ended, killed.output
    killed.kill()
    address, port = CLOSED.split(":")
    nodes = (world.home / "inventory").read_text()
    down = f"down ansible_host={address} ansible_port={port} vault_api_addr=https://{CLOSED}\n"
    (world.home / "with-down").write_text(nodes + down)
    key = world.s3.create_keys(BUCKET, "prod")[1]
    options = {"vault_kit_directory": "workspace", "vault_kit_store_credentials": key, **REPLACE}
    return start(world, OLD_PASSWORD, "with-down", **options).finish()


def test_the_old_logins_end_and_the_rest_is_open(world, stolen, changed):
    texts = ("has not reached down", "still works", "Replace your copies")
    assert (changed.rc, [text in changed.flat_output for text in texts]) == (2, [True] * 3), changed.output
    assert (len(list_logins(world)), list_logins(world) & stolen.logins) == (4, set())


@pytest.fixture(scope="module")
def ended(world, stolen, changed):
    world.s3.revoke_key(stolen.key)
    return check(start(world, KIT_PASSWORD).finish())


def test_a_run_without_a_change_is_short(world, ended):
    world.environment["ANSIBLE_STDOUT_CALLBACK"] = "custodes.security_dr.brief"
    output = check(start(world, KIT_PASSWORD).finish()).output
    del world.environment["ANSIBLE_STDOUT_CALLBACK"]
    # Only a slow task gets a line with its seconds, so the number of these lines depends on the machine.
    assert len([line for line in output.splitlines() if not re.search(r" \d+ s$", line)]) <= 15, output


def test_the_drill_has_its_key_under_the_new_password(world, ended):
    assert kit_key.open_signer(world.kit, [KIT_PASSWORD]).sign("0" * 64)


def test_the_new_kit_recovers_an_earlier_second_and_its_agent_backs_up(world, stolen, ended):
    world.lose()
    world.blank(1)
    before = world.list_snapshots()
    options = {"vault_store_credentials": world.protection["vault_store_credentials"], **world.takeover}
    finished = world.start(*RECOVER, vault_recovery_snapshot=stolen.moment, **options).finish()
    assert (finished.rc, "the old kit can log in" in finished.flat_output) == (2, True), finished.output
    assert finished.record["snapshot"]["vouched_by"] == "key"
    assert [world.ask(world.hosts[0], f"apps/{name}")["status"] for name in ("archived", "later")] == [200, 404]
    assert world.list_snapshots() - before, finished.output

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A rehearsal on two blank hosts. moto simulates the KMS, and the store's port simulates a production database."""

from urllib.parse import urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host.isolation import LIFT_COMMAND
from lab import handmade
from lab.total_loss import RECOVER, start_world
from rebuild import checks

_FIREWALL = "nft 'table inet own { chain input { type filter hook input priority 0; tcp dport 23 drop; }; }'"
_CONNECT = """\
setpriv --reuid="$1" python3 -c 'import socket, sys; socket.create_connection(sys.argv[1:], 3)' "$2" "$3" 2>/dev/null \\
  && echo open || echo closed
"""


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 1) as started:
        started.run(started.hosts[0], _FIREWALL)
        started.protect()
        started.lose()
        started.blank(2)
        started.run(started.hosts[0], _FIREWALL)
        yield started


def can_connect(world, host, user, address, port):
    return world.run(host, _CONNECT, user, address, str(port)).strip() == "open"


def assert_isolated(world):
    database = urlsplit(world.s3.endpoint)
    for host in world.hosts:
        assert can_connect(world, host, "root", database.hostname, database.port)
        assert not can_connect(world, host, handmade.USER, database.hostname, database.port)
        assert not can_connect(world, host, handmade.USER, "127.0.0.1", 22)
    checks.assert_serves(world, "first", verify=False)


@pytest.fixture(scope="module")
def rehearsed(world):
    options = {"vault_recovery_takeover": False, "vault_recovery_reachable": [f"{world.hosts[0].name}:22"]}
    return world.start(*RECOVER, **options, **world.answers).finish()


def test_only_the_host_without_a_firewall_is_an_open_point(world, rehearsed):
    assert rehearsed.record["status"] == "recovered", rehearsed.output
    [point] = [remark["text"] for remark in rehearsed.record["remarks"] if remark["kind"] != "note"]
    assert [host.name in point for host in world.hosts] == [False, True]
    assert rehearsed.rc == 2


def test_the_servers_reach_the_kms_and_each_other_but_no_database(world, rehearsed):
    assert_isolated(world)


def test_a_listed_name_is_reachable_at_a_fixed_address(world, rehearsed):
    listed, host = world.hosts
    assert can_connect(world, host, handmade.USER, listed.address, 22)
    seen = world.run(host, f"cat /proc/$(systemctl show -P MainPID {handmade.SERVICE})/root/etc/hosts")
    assert f"{listed.address} {listed.name}" in seen


def test_the_isolation_outlasts_a_reboot_and_a_flush_of_the_firewall(world, rehearsed):
    world.reboot()
    world.run(world.hosts[0], "systemctl start nftables; systemctl reload nftables; systemctl restart nftables")
    world.restart(world.hosts[0])
    assert_isolated(world)


def test_no_database_is_reachable_while_the_firewall_is_flushed(world, rehearsed):
    host, database = world.hosts[0], urlsplit(world.s3.endpoint)
    world.run(host, "nft flush ruleset")
    assert not can_connect(world, host, handmade.USER, database.hostname, database.port)
    assert can_connect(world, host, "root", database.hostname, database.port)
    checks.assert_serves(world, "first", verify=False)


def test_the_printed_command_lifts_the_isolation(world, rehearsed):
    host, database = world.hosts[0], urlsplit(world.s3.endpoint)
    world.run(host, "systemctl reload custodes-rehearsal")
    world.run(host, LIFT_COMMAND)
    assert can_connect(world, host, handmade.USER, database.hostname, database.port)


def test_the_server_does_not_start_without_the_isolation(world, rehearsed):
    host = world.hosts[1]
    world.run(host, "echo broken > /etc/custodes/rehearsal.nft; systemctl stop custodes-rehearsal")
    state = world.run(host, f"systemctl start {handmade.SERVICE} || systemctl show -P ActiveState {handmade.SERVICE}")
    assert state.strip() == "inactive"

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster of lab/packaged.py is rebuilt and rebooted, and then loses its leader's host."""

import pytest
from lab.packaged import PID_FILE, PackagedWorld
from lab.sites import check
from lab.total_loss import DOMAIN, RECOVER, REPLACE, start_world
from rebuild import checks


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 2, kind=PackagedWorld) as started:
        yield started


@pytest.fixture(scope="module")
def recovered(world, protected):
    world.lose()
    world.blank(3)
    for host in world.hosts:
        world.issue(host)
    stem = world.lab.authority.directory / "{{ inventory_hostname }}"
    files = {"vault_server_tls_cert": f"{stem}.pem", "vault_server_tls_key": f"{stem}.key"}
    return check(world.start(*RECOVER, **files, **world.takeover).finish())


def test_the_summary_lists_what_is_left_to_do(world, recovered):
    summary = recovered.flat_output.rpartition("RECOVERED")[2]
    assert world.balancer in summary
    assert f"rotation of {world.layout.AUDIT_LOG}" in summary


def test_the_token_from_run_has_only_an_encrypted_copy(world, recovered):
    for host in world.hosts:
        assert world.run(host, "ls /etc/credstore").split() == ["boot-run-vault_2dseal-token.env.cred"]


def test_one_node_restarts_alone(world, recovered):
    checks.assert_one_standby_restarts(world)


def test_the_hosts_serve_after_a_reboot(world, recovered):
    world.reboot()
    checks.assert_serves(world, "first", verify=True)
    assert all(world.run(host, f"cat {PID_FILE}") for host in world.hosts)


def test_one_command_replaces_the_lost_leader_under_a_writer(world, protected, recovered):
    lost, snapshots = world.find_leader(), world.list_snapshots()
    # The kit does not know this directory, and no node can lead without it.
    for host in world.hosts:
        world.run(host, "install -d -o vault /var/log/later")
    world.write("sys/audit/later", type="file", options={"file_path": "/var/log/later/audit.log"})
    world.environment["VAULT_TOKEN"] = world.token
    with checks.losing_no_write(world, lost):
        new = world.swap(lost, f"spare.{DOMAIN}")
        certificate, key = map(str, world.issue(new))
        files = {"vault_server_tls_cert": certificate, "vault_server_tls_key": key}
        replaced = check(world.start(*REPLACE, vault_replace_confirm=lost.name, **files, **world.answers).finish())
        assert set(world.list_voters()) == {host.name for host in world.hosts}
        checks.assert_taken_over(world, snapshots)
    assert world.run(new, "head -n 1 /var/log/later/audit.log")
    checks.back_up(world)
    assert checks.find_leaks(world, protected.output + recovered.output + replaced.output) == []
    world.reboot()
    checks.assert_replicates(world, new)

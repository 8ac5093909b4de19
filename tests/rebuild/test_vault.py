# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault with a simulated AWS KMS and an outside CA moves from two hosts to three, and without the KMS to one."""

import json
from types import SimpleNamespace

import pytest
from lab.sites import check
from lab.total_loss import RECOVER, check_all_but_clients, start_world
from rebuild import checks


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 2) as started:
        yield started


def test_protection_leaks_no_secret(world, lost):
    assert checks.find_leaks(world, lost.output) == []


@pytest.fixture(scope="module")
def recovered(world, lost):
    return check_all_but_clients(world, world.start(*RECOVER, **world.takeover).finish())


def test_three_voters_serve_behind_a_temporary_ca(world, recovered):
    checks.assert_serves(world, "first", verify=False)
    assert "CERTIFICATE_VERIFY_FAILED" in world.ask(world.hosts[0], "sys/health")["error"]
    assert "install-vault-certificates.yml" in recovered.flat_output.partition("Notes:")[2]


def test_the_servers_are_the_saved_ones_at_new_addresses(world, lost, recovered):
    assert checks.describe_servers(world) == lost.servers
    checks.assert_forgotten(world, lost.hosts)


def test_the_backups_run_and_the_kit_names_the_new_hosts(world, lost, recovered):
    checks.assert_taken_over(world, lost.snapshots)


@pytest.fixture(scope="module")
def certified(world, recovered):
    for host in world.hosts:
        world.issue(host)
    stem = world.lab.authority.directory / "{{ inventory_hostname }}"
    files = {"vault_server_tls_cert": f"{stem}.pem", "vault_server_tls_key": f"{stem}.key"}
    return check(world.start("install-vault-certificates.yml", **files).finish())


def test_the_clients_the_agents_and_the_kit_trust_the_real_certificates(world, certified):
    checks.assert_serves(world, "first", verify=True)
    checks.back_up(world)
    assert world.ca_file.read_text().strip() in (world.kit / "vault-ca.pem").read_text()


def test_the_same_command_then_completes_the_record_and_restores_nothing(world, recovered, certified):
    world.write("apps/between", value="between")
    standby = next(host for host in world.hosts[1:] if host != world.find_leader())
    world.run(standby, f"systemctl stop {world.layout.SERVICE}")
    degraded = world.start(*RECOVER, **world.takeover).finish()
    world.restart(standby)
    assert "Clients have read through" in check(degraded).flat_output
    closed = check(world.start(*RECOVER, **world.takeover).finish())
    assert world.ask(world.hosts[0], "apps/between")["value"] == "between"
    (file,) = world.kit.glob("vault-recovery/recovery-*.json")
    record = json.loads(file.read_text())
    assert record["readable_seconds"] < record["rto_seconds"]
    assert "install-vault-certificates.yml" not in closed.flat_output


def test_the_recovery_and_the_certificates_leak_no_secret(world, recovered, certified):
    assert checks.find_leaks(world, recovered.output + certified.output) == []


def test_the_hosts_serve_after_a_reboot(world, certified):
    world.reboot()
    checks.assert_serves(world, "first", verify=True)


@pytest.fixture(scope="module")
def rehearsed(world, certified):
    """Lose the hosts and the KMS."""
    world.write("apps/later", value="later")
    checks.back_up(world)
    world.lose()
    world.lab.moto.stop()
    world.blank(1)
    kit, objects = checks.read_kit(world), world.list_objects()
    options = {"vault_recovery_takeover": False, "vault_key_shares": world.shares, **world.answers}
    run = world.start("-e", "vault_recovery_seal_lost=true", *RECOVER, **options)
    return SimpleNamespace(output=check(run.finish()).flat_output, kit=kit, objects=objects)


def test_the_updated_kit_recovers_a_later_write_without_the_kms(world, rehearsed):
    world.reboot()
    checks.assert_serves(world, "later", verify=False)
    assert world.ask(world.hosts[0], "sys/seal-status", verify=False)["type"] == "shamir"
    assert checks.find_leaks(world, rehearsed.output) == []


def test_a_rehearsal_changes_neither_the_store_nor_the_kit(world, rehearsed):
    assert world.list_objects() == rehearsed.objects
    assert checks.read_kit(world) == rehearsed.kit
    assert checks.list_timers(world) == ["inactive"]
    assert "has no backups" in rehearsed.output

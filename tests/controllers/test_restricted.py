# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Protect, prove and recover with ansible-core 2.16, without user namespaces (simulated), and through a jump host."""

import json
import re

import pytest
from lab.restricted import HOME, start_restricted_world
from lab.sites import check
from lab.total_loss import RECOVER
from rebuild import checks

TIMED_OUT = 124


@pytest.fixture(scope="module")
def world():
    with start_restricted_world(2) as started:
        yield started


def test_the_controller_has_all_restrictions(world):
    assert "core 2.16." in world.shell("ansible --version").output
    assert int(world.shell("id -u").output) != 0
    assert "not permitted" in world.shell("unshare --user true").output
    for host in world.hosts:
        for port in (22, 8200):
            assert world.shell(f"timeout 1 bash -c ': < /dev/tcp/{host.address}/{port}'").rc == TIMED_OUT


def test_the_protection_says_why_a_login_failed(world):
    refused = world.play("-i", "inventory", "custodes.security_dr.protect_vault", cwd=HOME, ansible_user="stranger")
    assert re.search(r"Cannot protect the cluster.*Permission denied.*Nothing was changed", refused.output)


def test_the_assessment_alone_reaches_the_cluster(world):
    check(world.play("-i", "inventory", "custodes.security_dr.assess_vault", cwd=HOME))
    cluster = json.loads((world.home / "vault-assessment.json").read_text())["cluster"]
    assert not cluster["problem"]
    assert cluster["id"] == world.ask(world.hosts[0], "sys/health")["cluster_id"]


@pytest.fixture(scope="module")
def protected(world):
    return world.protect()


def test_the_protection_proves_a_snapshot(world, protected):
    proven = re.findall(r"Proven: (\S+)", protected.output)[0]
    assert f"prod/{proven}" in world.list_snapshots()
    assert "plugin load" not in protected.output
    assert set(checks.list_timers(world)) == {"active"}
    assert checks.find_leaks(world, protected.output) == []


def test_the_kit_proves_the_key_shares_on_a_node(world, protected):
    proven = check(world.play("prove-vault.yml", vault_key_shares=world.shares))
    report = json.loads((world.kit / "vault-proof.json").read_text())
    assert {one["result"] for one in report["checks"]} == {"proven"}
    assert "kit's own access" in json.dumps(report)
    assert checks.find_leaks(world, proven.output) == []


def test_an_overwritten_secret_comes_back_on_a_node(world, protected):
    # A scheduled snapshot would give the mistake to this recovery, or to the next one.
    for host in world.hosts:
        world.run(host, "systemctl stop custodes-snapshot.timer custodes-snapshot.service")
    world.write("apps/first", value="mistake")
    answers = {"vault_secrets_confirm": "1 prod", "vault_secrets_copy_password": "password of the copies"}

    restored = world.play(
        "recover-vault-secrets.yml", vault_secrets_paths="apps/first", vault_key_shares=world.shares, **answers
    )

    check(restored)
    assert world.ask(world.hosts[0], "apps/first")["value"] == "first"
    assert checks.find_leaks(world, restored.output) == []


def test_the_kit_alone_recovers_onto_blank_hosts(world, protected):
    world.lose()
    snapshots = world.list_snapshots()
    world.blank(2)

    recovered = check(world.play(*RECOVER, **world.takeover))

    checks.assert_serves(world, "first", verify=True)
    checks.assert_taken_over(world, snapshots)
    assert checks.find_leaks(world, recovered.output) == []

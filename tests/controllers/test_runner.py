# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run jobs through the real ansible-runner, with ansible-core 2.16. The lab simulates the rest of AWX."""

import pytest
from lab.restricted import HOME, LASTING, start_restricted_world
from lab.sites import KIT_PASSWORD, check
from rebuild import checks

LOSS = "The journal in"


@pytest.fixture(scope="module")
def world():
    with start_restricted_world(1) as started:
        yield started


def assert_events_have_no_secret(world):
    events = world.read_events()
    assert "runner_on_ok" in events
    assert checks.find_leaks(world, events) == []
    assert [secret for secret in (KIT_PASSWORD, world.s3.secret_key) if secret in events] == []


@pytest.mark.parametrize("variables", [{}, {"vault_kit_directory": "/var/tmp/kit"}], ids=["default", "container"])
def test_a_kit_that_would_be_lost_is_refused_before_the_first_change(world, variables):
    refused = world.run_job("protect_vault", **world.protection, **variables)
    assert refused.rc != 0
    assert "Set vault_kit_directory" in refused.output
    assert "custodes/" not in world.ask(world.hosts[0], "sys/auth")["data"]
    assert not world.list_objects()


@pytest.fixture(scope="module")
def protected(world):
    """On a terminal, this run asks for a heartbeat and for the key shares."""
    return world.run_job("protect_vault", **LASTING, **world.protection)


def test_the_protection_asks_nothing_and_leaves_only_the_proof_open(world, protected):
    assert protected.rc != 0
    assert "The run has 1 open point" in world.read_events()
    assert "unseal key shares" in world.read_events()
    assert world.list_snapshots()
    assert_events_have_no_secret(world)


def test_a_job_that_fails_names_the_place_of_its_journal(world, protected):
    failed = world.run_job("recover-vault.yml", vault_recovery_snapshot="/missing.snap")
    assert failed.rc != 0
    # The console of ansible-runner can omit lines that its events have.
    assert LOSS in world.read_events()


def test_a_later_job_names_the_missing_answer_and_recovers_with_it(world, protected):
    world.wipe()
    refused = world.run_job("recover-vault.yml", **LASTING)
    assert refused.rc != 0
    assert "key_shares" in refused.output
    assert LOSS not in world.read_events()

    check(world.run_job("recover-vault.yml", vault_key_shares=world.shares, **LASTING))

    checks.assert_serves(world, "first", verify=True)
    assert_events_have_no_secret(world)


def test_the_rollout_installs_host_detection(world):
    check(world.run_job("deploy_host_detection", host_detection_rollout_directory=f"{HOME}/rollout"))
    (host,) = world.hosts
    assert world.run(host, "systemctl is-active custodes-detection.timer").strip() == "active"
    assert host.name in (world.home / "rollout/summary.json").read_text()

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's playbooks change hosts that have a scanner, and page nobody. The tests run in their order."""

import json

import pytest
from lab.sites import check
from lab.total_loss import NEW_HOSTS, RECOVER, start_world

SCAN = "systemctl start custodes-detection.service"
ROLLOUT = "custodes.security_dr.deploy_host_detection"
CRON = "/etc/cron.d/intruder"


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


def list_events(world):
    """Scan, and return all events of the only host."""
    text = world.run(world.hosts[0], f"{SCAN}; cat /var/log/security/alerts.log")
    return [json.loads(line) for line in text.splitlines()]


def list_alerts(world):
    opened = (one for one in list_events(world) if one["state"] != "resolved")
    return [one["summary"] for one in opened if one["severity"] not in ("info", "low")]


def test_a_play_with_inner_declarations_pages_nobody(world):
    check(world.start("-i", "inventory", ROLLOUT, cwd=world.home).finish())
    role = {"name": "custodes.security_dr.host_detection"}
    begin, end = ({"import_role": {**role, "tasks_from": f"{name}_changes"}} for name in ("begin", "end"))
    outer, inner = ({"shell": f"mkdir -p /etc/cron.d; echo '@daily root true' > /etc/cron.d/{name}"} for name in "ab")
    tasks = [begin, outer, {"block": [begin, end], "when": False}, begin, inner, end, end]
    play = {"hosts": "vault", "become": True, "gather_facts": False, "tasks": tasks}
    (world.home / "site.yml").write_text(json.dumps([play]))
    check(world.start("-i", "inventory", "site.yml", cwd=world.home).finish())
    accepted = {one["subject"] for one in list_events(world) if one.get("accepted_by")}
    assert accepted >= {"/etc/cron.d/a", "/etc/cron.d/b"}
    assert list_alerts(world) == []


def test_protect_vault_pages_nobody(world):
    world.protect()
    assert list_alerts(world) == []


def test_a_broken_scanner_is_named_and_fails_no_play(world):
    world.run(world.hosts[0], "echo '# changed' >> /etc/systemd/system/custodes-sweep.service")
    # A run without a change leaves its notes on the page.
    output = world.protect(vault_rpo="1h").flat_output
    assert "may report the changes of this play" in output
    assert "custodes-sweep.service differs" in output


def test_a_recovery_on_a_blank_host_pages_nobody(world):
    world.lose()
    world.blank(1)
    check(world.start("-i", NEW_HOSTS, ROLLOUT).finish())
    check(world.start(*RECOVER, **world.takeover).finish())
    assert list_alerts(world) == []
    assert any("Recover Vault" in one.get("accepted_by", "") for one in list_events(world))
    world.run(world.hosts[0], f"mkdir -p /etc/cron.d; echo '@daily root /bin/true' > {CRON}")
    assert [CRON in summary for summary in list_alerts(world)] == [True]


def test_the_removal_of_the_scanner_leaves_no_spare_directory(world):
    find = "find /run -maxdepth 1 -name 'custodes-spare-*detection'"
    assert world.run(world.hosts[0], find).strip()
    check(world.start("-i", NEW_HOSTS, ROLLOUT, host_detection_state="absent").finish())
    assert world.run(world.hosts[0], find).strip() == ""

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the roll-out of host detection in batches. The functions that call a host are simulated."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from lab.fleet import COLLECTION, replace_host_calls
from lab.playbook import Playbook

SIMULATED_CALLS = """
from ansible.errors import AnsibleConnectionFailure


@on_controller
def check(task):
    outcome = task.variables.get("outcome", "good")
    if outcome == "off":
        raise AnsibleConnectionFailure("Connection timed out")
    if outcome == "sudo":
        return {"failed": True, "msg": "Missing sudo password"}
    return {"needs_change": True, "was_failing": outcome == "failing", **task.variables.get("checked", {})}


@on_controller
def install(task, request: Flat[Request]):
    outcome = task.variables.get("outcome", "good")
    if outcome in ("off", "unreachable"):
        raise AnsibleConnectionFailure("Connection timed out")
    if outcome in ("failed", "failing"):
        return {"failed": True, "msg": "The first run failed: no room\\nEnd of the journal: x"}
    if outcome == "hanging":
        time.sleep(300)
    units = RoleSettings.read(task, {}).render_units(task, request.units)
    assert "OnCalendar=*:0/5" in units["custodes-detection.timer"]
    assert f"MemoryMax={task.variables['host_detection_memory_max']}" in units["custodes-detection.service"]
    assert request.config["reminder_hours"] == 24 and request.config["accept_package_changes"] is True
    assert "interpreter" not in request.to_arguments()
    return {
        "changed": not task.check_mode, "version": "0.2.0", "baseline": {"state": "written"},
        "blind_spots": [], **task.variables.get("more", {}),
        "counts": {"critical": 0, "high": 1, "medium": 0, "low": 0, "info": 1}, "findings": [],
    }
"""


class Rollout(NamedTuple):
    """The result of a roll-out. `hosts` has the state of each host from the summary file, in the order of the table."""

    rc: int
    output: str
    hosts: dict[str, str]
    unfinished: list[str]


@pytest.fixture(scope="module")
def collections(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a path with a copy of the collection, in which the calls of a host are simulated."""
    directory = tmp_path_factory.mktemp("collections")
    replace_host_calls(directory, SIMULATED_CALLS)
    return directory


class Fleet:
    """Simulated hosts."""

    def __init__(self, directory: Path, collections: Path) -> None:
        self.inventory = directory / "inventory.json"
        self.rollout_directory = directory / "rollout"
        self.playbook = Playbook(
            {"host_detection_rollout_directory": str(self.rollout_directory)},
            directory / "run",
            self.inventory,
            str(collections / COLLECTION / "playbooks" / "deploy_host_detection.yml"),
            {"ANSIBLE_COLLECTIONS_PATH": str(collections), "ANSIBLE_CALLBACK_RESULT_FORMAT": "json"},
        )

    def run(self, outcomes: Sequence[str], *arguments: str, **variables: Any) -> Rollout:
        hosts = {f"app-{number:02}": {"outcome": outcome} for number, outcome in enumerate(outcomes, 1)}
        hosts["app-02"]["host_detection_memory_max"] = "200M"
        self.inventory.write_text(json.dumps({"all": {"hosts": hosts, "vars": {"ansible_connection": "local"}}}))
        result = self.playbook.run(*arguments, **variables)
        summary: dict[str, Any] = {"hosts": {}}
        if self.rollout_directory.exists():
            summary = json.loads((self.rollout_directory / "summary.json").read_text())
        unfinished = self.rollout_directory / "unfinished"
        unfinished_hosts = unfinished.read_text().split() if unfinished.exists() else []
        return Rollout(
            result.rc,
            result.output,
            {name: host["state"] for name, host in summary["hosts"].items()},
            unfinished_hosts,
        )


@pytest.fixture
def fleet(tmp_path: Path, collections: Path) -> Fleet:
    return Fleet(tmp_path, collections)


def test_successful_rollout_runs_in_batches(fleet: Fleet) -> None:
    result = fleet.run(["good"] * 10, host_detection_batchs=1, custodes_accept_risks="ignored:host_detection_batchs")
    assert result.rc == 0, result.output
    _before, table = result.output.split("\nHOST ")
    assert "host_detection_batchs" in table
    assert result.hosts == {f"app-{number:02}": "changed" for number in range(1, 11)}
    assert result.unfinished == []
    progress = re.findall(
        r"10 hosts: (\d+) done \(\d+ changed\), 0 failed, 0 unreachable, (\d+) not tried yet", result.output
    )
    assert progress == [("1", "9"), ("4", "6"), ("10", "0")]
    assert "Findings: 10 high, 10 info." in result.output


def test_invalid_option_stops_the_rollout_after_the_summary_of_the_first_host(fleet: Fleet) -> None:
    result = fleet.run(["good"] * 10, host_detection_state="away")
    assert result.rc != 0
    assert "app-01  failed" in result.output
    assert "value of host_detection_state must be one of: present, absent" in result.output
    assert result.hosts == {"app-01": "failed"}
    assert len(result.unfinished) == 10


def test_continues_after_a_few_failures_and_retries_failed_hosts_with_limit(fleet: Fleet) -> None:
    outcomes = ["good", "good", "failed", "good", "unreachable", "good", "good", "good", "good", "good"]
    result = fleet.run(outcomes, host_detection_batches=[1, "100%"], host_detection_max_fail_percentage=30)
    assert result.rc != 0
    assert "10 hosts: 8 done (8 changed), 1 failed, 1 unreachable, 0 not tried yet" in result.output
    assert "Connection timed out" in result.output
    assert "The first run failed: no room" in result.output
    assert result.unfinished == ["app-03", "app-05"]
    retry = fleet.run(["good"] * 10, f"--limit=@{fleet.rollout_directory / 'unfinished'}")
    assert retry.rc == 0, retry.output
    assert retry.hosts == dict.fromkeys(result.hosts, "changed")
    assert retry.unfinished == []
    # Each task costs time on every host of a large fleet. The last play has only one task, which runs once.
    rollout = retry.output.partition("PLAY [Finish]")[0]
    assert len(set(re.findall(r"^TASK \[(.*?)\]", rollout, re.MULTILINE))) <= 10, retry.output


@pytest.mark.parametrize("outcome", ["failed", "unreachable"])
def test_stops_after_a_batch_with_too_many_failures(fleet: Fleet, outcome: str) -> None:
    outcomes = ["good", outcome, "good", "good", outcome, "good", "good", "good", "good"]
    result = fleet.run(outcomes, host_detection_batches=[1, 4], host_detection_max_fail_percentage=40)
    assert result.rc != 0
    counts = {"failed": 0, "unreachable": 0, outcome: 2}
    summary = ", ".join(f"{count} {name}" for name, count in counts.items())
    assert f"9 hosts: 3 done (3 changed), {summary}, 4 not tried yet" in result.output
    assert f"\napp-02  {outcome}" in result.output
    # The other hosts of the batch are done, and no host of a later batch was changed.
    assert result.unfinished == ["app-02", "app-05", "app-06", "app-07", "app-08", "app-09"]
    assert list(result.hosts) == [f"app-0{number}" for number in range(1, 6)]


def test_the_failures_of_all_batches_count(fleet: Fleet) -> None:
    outcomes = ["failed", "good", "good", "failed", "good", "good"]
    result = fleet.run(outcomes, host_detection_batches=[2], host_detection_max_fail_percentage=50)
    assert result.rc != 0
    assert "2 hosts have failed so far" in result.output
    assert list(result.hosts) == [f"app-0{number}" for number in range(1, 5)]


@pytest.mark.parametrize(("outcomes", "batches"), [(["hanging", "good"], [1]), (["good", "hanging", "good"], [1, 2])])
def test_a_hanging_host_gets_only_the_time_limit_of_its_check(fleet: Fleet, outcomes, batches) -> None:
    result = fleet.run(outcomes, host_detection_batches=batches, checked={"time_limit": 10})
    hanging = f"app-0{outcomes.index('hanging') + 1}"
    assert [host for host, state in result.hosts.items() if state != "changed"] == [hanging], result.output
    assert re.search(rf"\n{hanging}  failed .*\b10\b", result.output), result.output


def test_check_mode_writes_nothing(fleet: Fleet) -> None:
    result = fleet.run(["good"] * 2, "--check")
    assert result.rc == 0, result.output
    assert "2 hosts: 2 done" in result.output
    assert not fleet.rollout_directory.exists()


def test_the_canary_is_the_first_reachable_host(fleet: Fleet) -> None:
    result = fleet.run(["off", "failed", "good", "good"], host_detection_batches=[1, "100%"])
    assert result.rc != 0
    assert result.hosts == {"app-01": "unreachable", "app-02": "failed"}
    assert sorted(result.unfinished) == ["app-01", "app-02", "app-03", "app-04"]


def test_hosts_that_were_broken_before_are_named_at_the_end(fleet: Fleet) -> None:
    result = fleet.run(["sudo", "failing", "failing", "good"], host_detection_batches=[1])
    assert result.rc != 0
    assert result.hosts == {"app-01": "failed", "app-02": "failed", "app-03": "failed", "app-04": "changed"}
    end = result.output.rpartition("TASK [")[2]
    assert all(words in end for words in ("Missing sudo password", "scans of app-02", "scans of app-03")), result.output


def test_a_rollout_without_a_reachable_host_replaces_the_earlier_summary(fleet: Fleet) -> None:
    assert fleet.run(["good"] * 3).rc == 0
    result = fleet.run(["off"] * 2, host_detection_batchs=1, custodes_accept_risks="ignored:host_detection_batchs")
    assert "Accepted risk: host_detection_batchs" in result.output
    assert result.rc != 0
    assert result.hosts == {"app-01": "unreachable", "app-02": "unreachable"}

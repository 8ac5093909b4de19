# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the rollout summary: table order, saved files and unfinished hosts."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import rollout as summary
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from unit.door.controller import build_task, run_task

NOW = datetime(2026, 3, 1, 10, 0, tzinfo=timezone.utc)
ALL_HOSTS = ["app-1", "app-2", "app-3", "app-4"]


def make_success(high: int = 0, **kwargs: Any) -> dict[str, Any]:
    counts = {"critical": 0, "high": high, "medium": 0, "low": 0, "info": 1}
    return {"changed": True, "version": "0.2.0", "baseline": {"state": "written"}, "counts": counts, **kwargs}


RESULTS: dict[str, dict[str, Any]] = {
    "app-1": make_success(),
    "app-2": {"failed": True, "msg": "\nThe first run failed: no room\nEnd of the journal:"},
    "app-3": {"unreachable": True, "changed": False, "msg": "Failed to connect"},
    "app-4": make_success(high=2, blind_spots=["x"]),
}


def make_batch(*hosts: str) -> summary.Batch:
    tried = ALL_HOSTS[: ALL_HOSTS.index(hosts[-1]) + 1]
    return summary.Batch(hosts, ALL_HOSTS, {host: RESULTS[host] for host in tried}, inventory=ALL_HOSTS)


def read_unfinished_hosts(directory: Path) -> list[str]:
    return (directory / summary.UNFINISHED).read_text().split()


def test_summary_of_several_batches(tmp_path: Path) -> None:
    first = summary.add_batch(tmp_path, make_batch("app-1"), NOW)
    assert first["reasons"] == {}
    assert "4 hosts: 1 done (1 changed), 0 failed, 0 unreachable, 3 not tried yet. Findings: 1 info." in first["table"]
    assert read_unfinished_hosts(tmp_path) == ["app-2", "app-3", "app-4"]
    second = summary.add_batch(tmp_path, make_batch("app-2", "app-3"), NOW)
    assert second["reasons"] == {"app-2": "The first run failed: no room", "app-3": "Failed to connect"}
    third = summary.add_batch(tmp_path, make_batch("app-4"), NOW)
    assert third["table"] == [
        "HOST   STATE        VERSION  BASELINE  CRITICAL  HIGH  MEDIUM  LOW  INFO  BLIND SPOTS",
        "app-2  failed       -        -         -         -     -       -    -     -  The first run failed: no room",
        "app-3  unreachable  -        -         -         -     -       -    -     -  Failed to connect",
        "app-4  changed      0.2.0    written   0         2     0       0    1     1",
        "app-1  changed      0.2.0    written   0         0     0       0    1     0",
        "",
        "4 hosts: 2 done (2 changed), 1 failed, 1 unreachable, 0 not tried yet. Findings: 2 high, 2 info.",
        "",
        f"Full summary: {tmp_path / 'summary.json'}",
        f"To continue, add: --limit @{tmp_path / 'unfinished'}",
    ]
    assert read_unfinished_hosts(tmp_path) == ["app-2", "app-3"]
    saved_summary = read_json(tmp_path / summary.SUMMARY)
    assert saved_summary["updated"] == "2026-03-01T10:00:00Z"
    assert {host: entry["state"] for host, entry in saved_summary["hosts"].items()} == {
        "app-1": "changed",
        "app-2": "failed",
        "app-3": "unreachable",
        "app-4": "changed",
    }
    # The next batch belongs to a second rollout, which retries the unfinished hosts.
    retry_batch = summary.Batch(["app-2"], ["app-2", "app-3"], {"app-2": make_success()}, inventory=ALL_HOSTS[1:])
    retry = summary.add_batch(tmp_path, retry_batch, NOW.replace(hour=11))
    # app-1 has left the inventory, and app-3 is not tried yet.
    hosts = read_json(tmp_path / summary.SUMMARY)["hosts"]
    assert list(hosts) == ["app-2", "app-4"]
    assert (hosts["app-4"]["counts"]["high"], hosts["app-4"]["updated"]) == (2, "2026-03-01T10:00:00Z")
    assert any("2 high" in line for line in retry["table"])
    assert read_unfinished_hosts(tmp_path) == ["app-3"]


def test_table_of_a_large_fleet_shows_failed_hosts_first(tmp_path: Path) -> None:
    hosts = [f"h{number:04}" for number in range(1000)]
    results = {host: make_success() for host in hosts[:-1]}
    results[hosts[-1]] = RESULTS["app-2"]
    lines = summary.add_batch(tmp_path, summary.Batch(hosts, hosts, results), NOW)["table"]
    assert lines[1].startswith("h0999  failed")
    assert f"and {1000 - summary.MAX_ROWS} more hosts, none in a worse state" in lines
    assert len(lines) < summary.MAX_ROWS + 10


def test_host_without_a_registered_result_counts_as_failed(tmp_path: Path) -> None:
    result = summary.add_batch(tmp_path, summary.Batch(["a"], ["a"], {"a": None}), NOW)
    assert result["reasons"] == {"a": "The task did not run."}


def test_unwritable_directory_does_not_stop_the_rollout(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    result = summary.add_batch(tmp_path / "file" / "below", make_batch("app-1"), NOW)
    assert result["reasons"] == {}
    assert Outcome(result["remarks"]).explain().startswith("The summary was not saved. Cannot create ")
    assert "3 not tried yet" in result["progress"]


def test_the_totals_replace_the_table_until_a_host_has_failed(tmp_path: Path) -> None:
    results, progress = {"off": {"unreachable": True}}, []
    for host, result in (("a", {}), ("b", {"failed": True}), ("c", {})):
        results[host] = result
        progress.append(summary.add_batch(tmp_path, summary.Batch([host], "abcd", results, ["off"]), NOW)["progress"])
    assert list(map(bool, progress)) == [True, False, False]


def test_damaged_file_does_not_stop_the_rollout(tmp_path: Path) -> None:
    (tmp_path / summary.SUMMARY).write_text("{")
    summary.add_batch(tmp_path, make_batch("app-1"), NOW)
    assert list(read_json(tmp_path / summary.SUMMARY)["hosts"]) == ["app-1"]


def test_only_a_sound_host_is_first_and_only_its_failure_counts(tmp_path: Path) -> None:
    checks = {
        "full": {"failed": True, "msg": "The file system / is full."},
        "failing": {"needs_change": True, "was_failing": True},
        "current": make_success(changed=False),
        "sound": {"needs_change": True, "was_failing": False},
    }
    plan = summary.plan(checks)
    assert (plan.batched, plan.settled, list(plan.broken)) == (
        ["sound", "failing"],
        ["full", "current"],
        ["full", "failing"],
    )
    results = {**checks, **dict.fromkeys(plan.batched, RESULTS["app-2"])}
    batch = summary.Batch(plan.batched, plan.batched, results, plan.broken)
    assert list(summary.add_batch(tmp_path, batch, NOW)["reasons"]) == ["sound"]
    assert read_unfinished_hosts(tmp_path) == ["full", "failing", "sound"]


def add_batch(check: bool, directory: str) -> dict[str, Any]:
    variables = {
        "ansible_play_batch": ["app-1", "app-2"],
        "ansible_play_hosts_all": ALL_HOSTS,
        "groups": {"all": ALL_HOSTS},
        "hostvars": {host: {"__host_detection_result": result} for host, result in RESULTS.items()},
    }
    task = build_task(variables, check_mode=check)
    return run_task(task, "detection.rollouts.add_batch", directory=directory, max_fail_percentage=10)


@pytest.mark.parametrize("check", [True, False])
def test_the_task_returns_the_reasons_of_its_batch(tmp_path: Path, check: bool) -> None:
    result = add_batch(check, directory=str(tmp_path / "rollout"))
    assert result["changed"] is False
    assert "failed" not in result, "Ansible would treat the task as failed"
    assert result["reasons"] == {"app-2": "The first run failed: no room"}
    assert (tmp_path / "rollout").exists() is not check


def test_table_marks_a_truncated_list_of_blind_spots() -> None:
    host = {"state": "changed", "version": "1", "blind_spots": ["x"] * 10}
    assert summary.format_table({"a": host}, [])[1].endswith(" 10+")

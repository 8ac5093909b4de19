# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A quorum recovery does not silently discard the writes of a lost node. The nodes and the pods are simulated."""

from __future__ import annotations

import fcntl
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

import msgpack
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import inspect_data
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum import observation, pods
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.newer_data import list_risks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.plan import REJOIN, plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from unit.formats.bolt_pages import PAGE, branch, leaf, meta
from unit.vault.node.test_raft_data import NEW_CONFIG
from unit.vault.recovery.test_quorum_preflight import DATA, EARLIER_PLAN, LOST, STATES, node


def at(index: int, term: int = 3) -> dict[str, int]:
    return {"term": term, "index": index}


def write_pages(path: Path, *pages: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(b"".join(page.ljust(PAGE, b"\0") for page in [meta(2, 8), meta(2, 9), *pages]))


def write_data(path: Path, applied: int, logged: int, term: int = 3) -> None:
    config = {b"latest_config": NEW_CONFIG, b"latest_indexes": bytes([8, 3, 16, applied])}
    write_pages(path / "vault.db", leaf({b"config": bytes(16) + leaf(config)}))
    records = [
        (index.to_bytes(8, "big"), msgpack.packb({"Data": b"", "Index": index, "Term": term, "Type": 0}))
        for index in range(logged - 3, logged + 1)
    ]
    root = leaf({b"logs": (3).to_bytes(8, "little") + bytes(8)})
    leaves = leaf(dict(records[:2])), leaf(dict(records[2:]))
    write_pages(path / "raft/raft.db", root, branch({records[0][0]: 4, records[2][0]: 5}), *leaves)


@pytest.mark.parametrize("term", [3, 200, 70000, 2**40])
def test_a_host_reports_its_last_entries(tmp_path: Path, term: int) -> None:
    write_data(tmp_path, 64, 66, term)
    data = inspect_data(tmp_path)
    assert (data["applied"], data["logged"]) == (at(64), at(66, term))


def test_damaged_files_have_no_last_entry(tmp_path: Path) -> None:
    write_data(tmp_path, 64, 66)
    for name in ("vault.db", "raft/raft.db"):
        (tmp_path / name).write_bytes(b"damaged")
    data = inspect_data(tmp_path)
    assert (data["applied"], data["logged"]) == (None, None)


@pytest.mark.parametrize(
    ("applied", "logged", "lost", "expected"),
    [
        pytest.param(at(64), at(64), at(94), {"vault-2": 30}, id="ahead"),
        pytest.param(at(64), at(70), at(94), {"vault-2": 24}, id="ahead of the log"),
        pytest.param(at(92), at(94), at(94), {}, id="in the log"),
        pytest.param(at(92), at(95, 4), at(94), {}, id="in the log of a later term"),
        pytest.param(at(90), at(99), at(94, 4), {"vault-2": 4}, id="deposed leader"),
        pytest.param(at(94), None, at(94), {}, id="no log"),
        pytest.param(at(94), at(94), at(64), {}, id="behind"),
        pytest.param(at(94), at(94), None, {}, id="empty or damaged"),
    ],
)
def test_entries_that_the_survivor_lacks(applied: Any, logged: Any, lost: Any, expected: dict[str, int]) -> None:
    survivor = node(1, "standby", applied=applied, logged=logged)
    decision = plan([survivor, node(2, "dead", applied=lost), node(3, "dead", connected=False)], LOST, None)
    assert (decision.problems, decision.newer_entries) == ([], expected)


def test_one_survivor_with_the_entries_is_enough() -> None:
    peers = [{"id": f"vault-{n}", "address": f"10.0.0.{n}:8201", "non_voter": False} for n in range(1, 6)]
    survivors = [node(1, "standby", peers=peers), node(2, "standby", peers=peers, logged=at(94))]
    lost = [node(n, "dead", peers=peers, applied=at(index)) for n, index in ((3, 94), (4, 95), (5, 50))]
    assert plan([*survivors, *lost], [one.name for one in lost], None).newer_entries == {"vault-4": 1}


def test_a_resumed_run_compares_only_until_the_survivors_have_a_leader() -> None:
    lost = [node(2, "dead", applied=at(94)), node(3, "dead", applied=None)]
    assert plan([node(1, "active"), *lost], LOST, EARLIER_PLAN).newer_entries == {}
    decision = plan([node(1, "dead"), *lost], LOST, EARLIER_PLAN)
    [risk] = list_risks(decision.newer_entries, decision.survivors, decision.may_have_peers_json)
    assert "starting vault-2 now could create a second cluster" in risk.fix.advice


def test_the_port_of_a_survivor_is_no_sign_of_a_lost_node_at_the_same_ip_address() -> None:
    peers = [{"id": "vault-1", "address": "127.0.0.1:8211", "non_voter": False}]
    survivor = node(1, "active", url="https://127.0.0.1:8210", peers=peers, reachable_addresses=["127.0.0.1:8211"])
    lost = [node(n, "dead", url=f"https://127.0.0.1:82{n}0", peers=[], applied=None) for n in (2, 3)]
    decision = plan([survivor, *lost], LOST, EARLIER_PLAN, survivors_served=True)
    assert (decision.action, decision.problems) == (REJOIN, [])
    observer = replace(survivor, data={**survivor.data, "reachable_addresses": [lost[0].url]})
    [problem] = plan([observer, *lost], LOST, EARLIER_PLAN, survivors_served=True).problems
    assert "vault-2 is not responding to this controller, but may be alive" in problem


def run_until_stop(tmp_path: Path, accepted: str | None) -> tuple[dict[str, Any], set[str]]:
    """Return the result and the operations of a run in which vault-2 is ahead, and the survivor does not stop."""
    hosts = [Host(f"vault-{n}", f"https://127.0.0.1:{n}") for n in (1, 2, 3)]
    states = {"vault-1": "standby", "vault-2": "dead", "vault-3": "dead"}
    health = [NodeHealth(url=host.url, **{"reachable": True, **STATES[states[host.name]]}) for host in hosts]
    settings = Settings(str(tmp_path), hosts=hosts, procedure=QuorumOptions(LOST), auth={"token": "t"})
    terminal = Terminal(print, print, consent=Consent(read={"custodes_accept_risks": accepted}.get))
    asked = set()

    def answer(operation: dict[str, Any]) -> dict[str, Any]:
        asked.add(operation["name"])
        host = operation["host"]
        if (operation["name"], host) == ("stop", "vault-1"):
            return {"item": operation, "error": "Simulated: the unit does not stop"}
        own = {"in_use": states[host] != "dead", "applied": at(72 if host == "vault-2" else 42)}
        return {"item": operation, **DATA, "place": {}, "locked": True, **own}

    with mock.patch.object(observation, "read_cluster") as read:
        read.return_value.check_config.return_value.nodes = health
        result = procedures.advance(opening.start(settings, terminal), 3)
        while not result.get("failed"):
            operations = result["request"]["operations"]
            result = procedures.advance(opening.resume(settings, terminal, result), 3, list(map(answer, operations)))
    return result, asked


@pytest.mark.parametrize("accepted", [None, "newer_data:vault-2"])
def test_the_run_changes_nothing_unless_the_risk_is_accepted(tmp_path: Path, accepted: str | None) -> None:
    result, asked = run_until_stop(tmp_path, accepted)
    if accepted:
        assert "set_aside" in asked
    else:
        assert asked == {"read_data"}
        assert "vault-2 is declared lost, but has newer data than every survivor: 30 Raft entries" in result["msg"]
        assert "Start vault-2 with its data instead" in result["msg"]


def test_a_failure_after_a_change_names_no_temporary_cluster(tmp_path: Path, capsys: Any) -> None:
    result, _asked = run_until_stop(tmp_path, "newer_data:vault-2")
    shown = " ".join(capsys.readouterr().out.split())
    assert "Cannot stop the survivors" in result["msg"]
    assert "The journal is in" in shown
    assert "key share" not in shown


def simulate_pods(directory: Path) -> mock.Mock:
    """Return a StatefulSet that runs each script in a local directory with the name of the pod."""

    def execute(pod: str, script: str, *arguments: str, output: Any = None, timeout: float = 10) -> str:
        command = ["sh", "-ec", script, "sh", *arguments]
        stdout = output or subprocess.PIPE
        return subprocess.run(
            command, cwd=directory / pod, stdout=stdout, text=True, check=True, timeout=timeout
        ).stdout

    statefulset = mock.Mock(execute=execute, urls={"vault-0": "a", "vault-1": "b"}, read_free_bytes=lambda *_args: 1)
    statefulset.name = "vault"
    statefulset.kubectl.get.return_value = {}
    return statefulset


def test_pods_report_their_last_entries(tmp_path: Path) -> None:
    write_data(tmp_path / "vault-0", 64, 66)
    write_data(tmp_path / "vault-1", 94, 94)
    with (tmp_path / "vault-0/vault.db").open("rb") as database:
        fcntl.flock(database, fcntl.LOCK_EX)
        running, stopped = (report["data"] for report in pods.inspect_pods(simulate_pods(tmp_path), "."))
    assert (running["applied"], running["logged"], stopped["applied"]) == (at(64), at(66), at(94))


def test_a_pod_copies_only_the_entries_of_the_server(tmp_path: Path) -> None:
    write_data(tmp_path / "vault-0", 64, 66)
    (tmp_path / "vault-0/plugins").mkdir()
    pods.recover_pods(simulate_pods(tmp_path), {"survivors": ["vault-0"], "peers": [], "to_reset": []}, ".", "s", 1)
    assert sorted(entry.name for entry in (tmp_path / "vault-0/custodes-backup-s").iterdir()) == ["raft", "vault.db"]

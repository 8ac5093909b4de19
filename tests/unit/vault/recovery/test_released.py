# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the files that the recoveries of released commits wrote. The nodes are simulated.

Each commit ran recover-vault.yml on one node and recover_vault_quorum.yml on three, with Vault and a Shamir seal.
N.json is the journal after N steps. The lock of a node is from the module vault_recovery_lock, and the record of the
lost window is from vault_lost_window_review. eaeefc41 and e99628c3 ran only the first playbook. restart_journal is from
a second run, on a node without cluster_name, which restarts in step 7. e9f57ceb has only a record, from the kit of a
cluster with a simulated KMS. Its paths and its operator were replaced. So were those of 2a401dbb and 32a75d5d, which
have replayed the log of OpenBao onto a blank host. a6cb43ae has replayed it onto three empty nodes. Its paths, its
operator and the name of its host were replaced. So were those of 7d3df535, whose record is from its demo, and whose
record of a lost window is from a review of a real audit log. Its lock of a node is from `lock_node`, for a simulated
operator. Its claims on a blank host are from `claim` and `start`, with a simulated systemd.
"""

from __future__ import annotations

import json
import shutil
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, NewerFormatError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import job as lost_window
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import lock as node_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host import blank_host, unused_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum import plan as quorum
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import RunResult
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import RECOVERED
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps as prepare,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.nodes import (
    nodes_to_start,
    restart_reason,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    plan_recovery,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import (
    Restart,
    RestoreRun,
)
from unit.modules.runner import Runner
from unit.vault.recovery import test_quorum_preflight as quorum_nodes
from unit.vault.recovery.recorder import Recorder
from unit.vault_api import fake

RELEASED = Path(__file__).parents[3] / "released"
COMMITS = ["fec4a4d", "38bdca7f", "eaeefc41", "e99628c3"]
RECOVERY_ACTIONS = {
    "fec4a4d": [*["initialize"] * 3, *["continue"] * 2, *["verify"] * 4],
    "38bdca7f": [*["initialize"] * 4, *["continue"] * 2, *["verify"] * 5],
    "eaeefc41": [*["initialize"] * 4, *["continue"] * 2, *["verify"] * 5],
    "e99628c3": [*["initialize"] * 4, *["continue"] * 2, *["verify"] * 5],
}
"""The planned action after each number of steps."""


@pytest.fixture(autouse=True)
def no_lock_keeper(monkeypatch):
    monkeypatch.setattr(playbook_lock, "_start_keeper", lambda *_arguments: None)


@pytest.fixture
def claim(tmp_path, monkeypatch):
    """Return a function that puts a claim of 7d3df535 on a simulated host, whose server is installed and stopped."""
    monkeypatch.setattr(blank_host, "MARKER", str(tmp_path / "rebuild.json"))
    monkeypatch.setattr(blank_host, "_COMMAND_LINES", "")
    monkeypatch.setattr(blank_host, "USUAL_DATA_PATHS", ())
    monkeypatch.setattr(unused_server, "list_files", lambda _footprint: ["vault.service"])
    monkeypatch.setattr(unused_server, "find_use", lambda _files: "the server is in use")
    return lambda stage: copy(RELEASED / f"7d3df535/rebuild/{stage}.json", tmp_path / "rebuild.json")


def copy(source, target, **changes):
    """Copy a sample, and return its content."""
    content = {**json.loads(source.read_text()), **changes}
    target.write_text(json.dumps(content) if changes else source.read_text())
    target.chmod(0o600)
    return content


def resume(source, directory):
    """Start a recovery in the directory that a killed run left. Return the result, the old journal and the time."""
    copy(source.parents[1] / "recovery_files/recovery.lock", directory / "recovery.lock")
    old = copy(source, directory / "journal.json")
    now = datetime.fromisoformat(old["last_at"]) + timedelta(minutes=5)
    started = Recorder(directory, writes=True).start(old["nodes"], now)
    assert (started["resumed"], started["journal"]["steps"]) == (True, old["steps"])
    return started, old, now


def plan(vault, clock, directory, snapshot, now):
    return plan_recovery(
        [vault.client()],
        directory,
        Journal.load(directory),
        snapshot,
        "",
        {},
        0,
        True,
        clock.sleep,
        clock.monotonic,
        lambda: now,
    )


def plan_with_a_host(start, source, directory, snapshot, **changes):
    """Start the procedure with a journal, and return the planned action and the reason for a restart."""
    now = datetime.now(timezone.utc).isoformat()
    old = copy(source, directory / "journal.json", nodes=[fake.URL], last_at=now, **changes)
    context = start(hosts=[Host("one", fake.URL)], auth={"token": "hvs.t"}, target_token="hvs.t")
    assert (context.run.resumed, context.state["steps"]) == (True, old["steps"])
    context.journal.put(
        RestoreRun(controls=True, reports={"one": {"data_directory": None, "membership": None, "stop_problem": ""}})
    )
    context.save({"chosen": snapshot})
    prepare.plan(context)
    return context.run.action, restart_reason(context.journal)


def serve(vault, monkeypatch, cluster_id):
    monkeypatch.setitem(fake.HEALTH, "cluster_id", cluster_id)
    monkeypatch.setitem(fake.SEAL, "cluster_id", cluster_id)
    fake.node(vault, fake.URL, 200, version="1.21.4")


def last_journal(commit):
    return json.loads((RELEASED / commit / f"recovery_journal/{len(RECOVERY_ACTIONS[commit]) - 1}.json").read_text())


@pytest.mark.parametrize(
    ("commit", "steps", "action"),
    [(commit, *case) for commit, actions in RECOVERY_ACTIONS.items() for case in enumerate(actions)],
)
@pytest.mark.slow
def test_recovery_resumes_at_each_step(start, vault, tmp_path, monkeypatch, commit, steps, action):
    source = RELEASED / commit / f"recovery_journal/{steps}.json"
    _started, old, now = resume(source, tmp_path)
    snapshot = last_journal(commit)["snapshot"]
    if action == "initialize":
        fake.node(vault, fake.URL, 501, version="1.21.4")
    else:
        copy(RELEASED / commit / "recovery_files/init.json", tmp_path / "init.json")
        is_restored = action == "verify"
        serve(
            vault,
            monkeypatch,
            snapshot["manifest"]["cluster_id"] if is_restored else old.get("temporary_cluster_id", "t"),
        )
        answer = (fake.errors("permission denied"), 403) if is_restored else ({"data": {"policies": ["root"]}}, 200)
        vault.on("GET", "auth/token/lookup-self", *answer)
        vault.on("PUT", "sys/unseal", fake.SEAL)
    assert plan_with_a_host(start, source, tmp_path, snapshot) == (action, None)

    result = Recorder(tmp_path, writes=True).end(RunResult(RECOVERED, 900), now)
    assert "unwritten" not in result
    assert {path.name for path in tmp_path.iterdir()} == {
        "recovery.lock",
        *(Path(one).name for one in result["record_files"]),
    }


@pytest.mark.parametrize(
    ("sample", "later_steps", "restart"),
    [
        (6, [], Restart.TEMPORARY_NAME),
        (7, [], None),
        (6, ["Restart Vault on every node, as one had missed the change of keys"], None),
        (7, ["Begin the restore", "Restore the snapshot"], Restart.TEMPORARY_NAME),
    ],
    ids=["before", "after", "after the restart of fec4a4d", "after a second restore"],
)
def test_recovery_resumes_before_and_after_its_restart(
    start, vault, tmp_path, monkeypatch, sample, later_steps, restart
):
    source = RELEASED / f"eaeefc41/restart_journal/{sample}.json"
    old = json.loads(source.read_text())
    steps = [*old["steps"], *({**old["steps"][-1], "name": name} for name in later_steps)]
    serve(vault, monkeypatch, old["snapshot"]["manifest"]["cluster_id"])
    assert plan_with_a_host(start, source, tmp_path, old["snapshot"], steps=steps) == ("verify", restart)


@pytest.mark.parametrize(
    ("commit", "kind"), [("2a401dbb", "rebuild"), ("32a75d5d", "rebuild"), ("a6cb43ae", "recovery")]
)
@pytest.mark.parametrize(("steps", "action"), [(3, "initialize"), (8, "verify")])
def test_a_recovery_with_a_replayed_log_resumes(start, vault, tmp_path, monkeypatch, commit, kind, steps, action):
    source = RELEASED / commit / f"{kind}_journal/{steps}.json"
    old = copy(source, tmp_path / "journal.json")
    kept = {name: value for name, value in old.items() if name not in ("format", "stopped", "one_node")}
    assert kept.items() <= Journal.load(tmp_path).data.items()
    shutil.copy(RELEASED / commit / "kit/vault-ca.pem.txt", tmp_path / "nodes-ca.pem")
    snapshot = old["chosen"]
    if action == "initialize":
        fake.node(vault, fake.URL, 501, version="2.7.2")
    else:
        monkeypatch.setitem(fake.HEALTH, "cluster_id", snapshot["manifest"]["cluster_id"])
        monkeypatch.setitem(fake.SEAL, "cluster_id", snapshot["manifest"]["cluster_id"])
        fake.node(vault, fake.URL, 200, version="2.7.2")
    assert plan_with_a_host(start, source, tmp_path, snapshot) == (action, None)
    assert Journal.load(tmp_path).state.get("rebuild") == old.get("rebuild")


@pytest.mark.parametrize("changes", [{}, {"format": 1}, {"initializing": True}])
def test_the_nodes_that_a_released_recovery_has_stopped_are_started(tmp_path, changes):
    old = copy(RELEASED / "a6cb43ae/recovery_journal/3.json", tmp_path / "journal.json", **changes)
    journal = Journal.load(tmp_path)
    assert (journal.data["format"], {"stopped", "one_node"} & journal.data.keys()) == (3, set())
    first, *others = nodes = old["nodes"]
    journal.put(Run(nodes, {url: url for url in nodes}, holder={}))
    journal.put(RestoreRun(reports={url: {} for url in nodes}))
    cluster = {url: Node(up=url == first) for url in nodes}
    assert nodes_to_start(journal, cluster) == others == old["stopped"]
    assert journal.may_have_changed_nodes()
    assert bool(journal.state.get("written")) is not bool(journal.state.get("initializing"))


@pytest.mark.parametrize("is_restarted", [True, False])
def test_a_journal_of_format_2_keeps_its_own_fact_about_the_restart(tmp_path, is_restarted):
    copy(RELEASED / "a6cb43ae/recovery_journal/8.json", tmp_path / "journal.json", restarted=is_restarted)
    assert Journal.load(tmp_path).state["restarted"] is is_restarted


def test_a_rebuilt_host_belongs_to_its_recovery(tmp_path, monkeypatch):
    old = copy(RELEASED / "32a75d5d/rebuild.json", tmp_path / "rebuild.json")
    monkeypatch.setattr(blank_host, "MARKER", str(tmp_path / "rebuild.json"))
    assert blank_host._read_marker() == old
    assert blank_host._find_state({}, old["recovery_id"]) == (blank_host.HostState.BUILDING, "")


@pytest.mark.parametrize(
    ("stage", "fields", "state_for_others"),
    [
        ("clearing", {"is_clearing": True}, "blank"),
        ("claimed", {}, "blank"),
        ("started", {"has_started": True}, "stopped"),
    ],
)
def test_a_claim_keeps_other_recoveries_away_once_its_server_has_started(claim, stage, fields, state_for_others):
    claim(stage)
    footprint = {"data_paths": []}
    assert blank_host._read_marker() == {"recovery_id": "5c0e7a19", **fields}
    assert blank_host._find_state(footprint, "5c0e7a19")[0].value == "building"
    assert blank_host._find_state(footprint, "other")[0].value == state_for_others


@pytest.mark.parametrize(("stage", "must_clear"), [("clearing", True), ("claimed", False), ("started", False)])
def test_a_resumed_rebuild_moves_files_aside_only_if_that_was_interrupted(claim, monkeypatch, stage, must_clear):
    claim(stage)
    monkeypatch.setattr(unused_server, "set_aside", set_aside := Mock())
    blank_host.claim(pytest.fail, {"footprint": {}}, {}, "5c0e7a19")
    assert set_aside.called == must_clear
    assert "is_clearing" not in blank_host._read_marker()


def test_keys_that_an_earlier_recovery_did_not_create_are_kept(tmp_path):
    _started, _old, now = resume(RELEASED / "fec4a4d/recovery_journal/1.json", tmp_path)
    (tmp_path / "init.json").write_text("{}")
    Recorder(tmp_path, writes=True).end(RunResult(RECOVERED, 900), now)
    assert (tmp_path / "init.json").exists()


@pytest.mark.parametrize(
    "source", sorted(RELEASED.glob("*/quorum_journal/*.json")), ids=lambda path: f"{path.parts[-3]}-{path.stem}"
)
def test_quorum_recovery_resumes_at_each_step(tmp_path, source):
    journal = resume(source, tmp_path)[0]["journal"]
    final = json.loads(source.with_name("2.json").read_text())
    steps, earlier_plan = len(journal["steps"]), final["quorum"]
    backup = next(iter(final["steps"][1]["detail"].values())).rpartition("/")[2]
    # After step 2, the survivor runs with its peers.json. A new plan would be a second one for the same cluster.
    state = "standby" if steps < 2 else "sealed" if steps == 2 else "active"
    nodes = [
        quorum_nodes.node(
            number,
            state if f"vault-{number}" in earlier_plan["survivors"] else "dead",
            backups=[backup] if steps >= 2 else [],
        )
        for number in (1, 2, 3)
    ]
    assert journal.get("survivors_served", False) == (steps >= 3)
    decision = quorum.plan(nodes, earlier_plan["lost"], journal.get("quorum"), journal.get("survivors_served", False))
    assert (decision.action, decision.problems) == ("recover" if steps < 3 else "rejoin", [])
    assert (decision.peers == earlier_plan["peers"]) == (steps >= 2)


def test_a_plan_without_a_timestamp_is_continued():
    earlier_plan = json.loads((RELEASED / "fec4a4d/quorum_journal/1.json").read_text())["quorum"]
    nodes = [quorum_nodes.node(n, "sealed" if f"vault-{n}" in earlier_plan["survivors"] else "dead") for n in (1, 2, 3)]
    assert quorum.plan(nodes, earlier_plan["lost"], earlier_plan).peers == earlier_plan["peers"]


@pytest.mark.parametrize("move", [False, True])
def test_data_that_is_already_aside_stays_there(capsys, tmp_path, move):
    (tmp_path / "aside-1").mkdir()
    (tmp_path / "aside-1/vault.db").write_bytes(b"data")
    if not move:
        (tmp_path / "vault.db").write_bytes(b"data")
    backup = Runner(capsys, "vault.recovery.node_tasks.back_up_data", path=str(tmp_path), move=move)
    resumed = backup(timestamp="1")
    assert (resumed["changed"], resumed["backup_path"]) == (False, str(tmp_path / "aside-1"))
    backup(timestamp="2")
    assert not list(tmp_path.glob("custodes-backup-2/aside-*"))
    assert (tmp_path / "aside-1/vault.db").read_bytes() == b"data"


class TestRecord:
    @pytest.mark.parametrize("commit", COMMITS)
    def test_keeps_its_fields(self, tmp_path, commit):
        def paths(value, prefix=""):
            if isinstance(value, list):
                return {path for item in value for path in paths(item, prefix)}
            items = value.items() if isinstance(value, dict) else ()
            return {path for key, item in items for path in (prefix + key, *paths(item, f"{prefix}{key}."))}

        [source] = (RELEASED / commit / "recovery_record").iterdir()
        writer = "38bdca7f" if commit == "fec4a4d" else commit
        _started, _old, now = resume(RELEASED / writer / "recovery_journal/10.json", tmp_path)
        record = Recorder(tmp_path, writes=True).end(RunResult(RECOVERED, 900, versions={"ansible": "2"}), now)[
            "record"
        ]
        renamed = {"steps.detail.not_used", "steps.detail.index"}
        assert paths(json.loads(source.read_text())) - renamed <= paths(record)

    @pytest.mark.parametrize("commit", [*COMMITS, "e9f57ceb"])
    def test_a_second_run_has_nothing_to_do(self, vault, clock, tmp_path, monkeypatch, commit):
        [source] = (RELEASED / commit / "recovery_record").iterdir()
        record = copy(source, tmp_path / source.name, nodes=[fake.URL])
        serve(vault, monkeypatch, record["snapshot"]["manifest"]["cluster_id"])
        now = datetime.fromisoformat(record["finished_at"])
        snapshot = last_journal(commit)["snapshot"] if commit in COMMITS else record["snapshot"]
        assert plan(vault, clock, tmp_path, snapshot, now)["action"] == "nothing"

    @pytest.mark.parametrize("commit", [*COMMITS, "e9f57ceb", "2a401dbb", "32a75d5d", "a6cb43ae", "7d3df535"])
    def test_gives_the_lost_window_unless_a_later_one_is_unreadable(self, tmp_path, commit):
        [source] = (RELEASED / commit / "recovery_record").iterdir()
        record = copy(source, tmp_path / source.name, status="failed")
        found = lost_window._read_recovery(str(tmp_path))
        assert (found["snapshot"], found["cluster_id"]) == (
            record["snapshot"],
            record["snapshot"]["manifest"]["cluster_id"],
        )
        copy(source, tmp_path / "recovery-29990101T000000Z.json", format=3)
        with pytest.raises(NewerFormatError, match="format 3"):
            lost_window._read_recovery(str(tmp_path))


def test_rejected_snapshots_may_have_only_a_path(tmp_path):
    _started, old, now = resume(RELEASED / "fec4a4d/recovery_journal/5.json", tmp_path)
    rejected = [{"path": "/backups/prod.snap", "problem": "it is truncated"}]
    Journal.load(tmp_path).record_facts(snapshot={**old["snapshot"], "rejected": rejected})
    assert (
        Recorder(tmp_path, writes=True).end(RunResult(RECOVERED, 900), now)["record"]["rejected_snapshots"] == rejected
    )


@pytest.mark.parametrize(("content", "reason"), [('{"format": 4}', "format 4"), ("{}", "has no format")])
def test_an_unknown_journal_is_refused_and_kept(tmp_path, content, reason):
    (tmp_path / "journal.json").write_text(content)
    with pytest.raises(FileError, match=reason):
        Recorder(tmp_path, writes=True).start([fake.URL], datetime.now().astimezone())
    assert (tmp_path / "journal.json").read_text() == content


@pytest.mark.parametrize("commit", ["38bdca7f", "e99628c3"])
def test_marker(vault, tmp_path, commit):
    source = RELEASED / commit / "recovery_files/marker.json"
    fake.node(vault, fake.URL, 200)
    vault.on("POST", "sys/wrapping/lookup", fake.errors("wrapping token is not valid or does not exist"), 400)
    old = copy(source, tmp_path / "marker.json")
    assert marker.check_marker([vault.client()], tmp_path, old["reliable_until"]) == ""
    assert [one.json for one in vault.sent("POST", "sys/wrapping/lookup")] == [{"token": old["token"]}]
    assert "expired" in marker.check_marker([vault.client()], tmp_path, old["reliable_until"] + 1)
    copy(source, tmp_path / "marker.json", format=2)
    assert "format 2" in marker.check_marker([vault.client()], tmp_path, 0)


@pytest.mark.parametrize("commit", ["38bdca7f", "7d3df535"])
def test_lock_of_a_node(tmp_path, commit):
    lock = Path(shutil.copytree(RELEASED / commit / "node_lock", tmp_path / "lock"))
    lock.chmod(0o700)
    [file] = lock.iterdir()
    holder = json.loads(file.read_text())
    holder.pop("format", None)
    assert node_lock.acquire(str(lock), {"id": "ff"}) == holder
    copy(file, file, format=2)
    assert node_lock.acquire(str(lock), {"id": "ff"}) == {"id": file.name}


def test_a_review_of_a_lost_window_keeps_its_whole_plan(tmp_path):
    record = copy(RELEASED / "7d3df535/lost_window/lost-window.json", path := tmp_path / "lost-window.json")
    planned = [row for row in record["withdrawals"] if row["status"] == "planned"]
    options = {"review_id": record["review_id"], "confirm": f"{len(planned)} window"}
    cluster = SimpleNamespace(identity=record["cluster"], own_token={})
    assert planned
    assert lost_window._load_plan(path, options, cluster) == (record, planned)


def test_record_of_the_lost_window(tmp_path):
    source, path = RELEASED / "38bdca7f/lost_window/lost-window.json", tmp_path / "lost-window.json"
    record = copy(source, path)
    options, cluster = (
        {"review_id": record["review_id"], "confirm": "0 prod"},
        SimpleNamespace(identity=record["cluster"]),
    )
    assert lost_window._load_plan(path, options, cluster) == (record, [])
    copy(source, path, format=3)
    with pytest.raises(NewerFormatError, match="format 3"):
        lost_window._load_plan(path, options, cluster)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the HTML page of a recovery: its content, the scale of its timeline, and the escaping of values."""

from __future__ import annotations

import os
import re
from datetime import datetime, timedelta, timezone
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
from ansible_collections.custodes.security_dr.plugins.module_utils.report.frame import MAX_LENGTH, printable
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import (
    JOURNAL_FILE,
    Journal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report import files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CANARY_STEP,
    FAILED,
    RECOVERED,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.summary import verdict
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import Restart
from hypothesis import given
from hypothesis import strategies as st
from unit.vault.recovery.forms import html
from unit.vault.recovery.recorder import Recorder

START = datetime(2026, 11, 24, 3, 0, tzinfo=timezone.utc)
NODES = [f"https://vault-{number}:8200" for number in (1, 2, 3)]
SHA256 = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"


def time_at(seconds: float) -> str:
    return (START + timedelta(seconds=seconds)).isoformat(timespec="milliseconds")


def make_step(name: str, start: float, seconds: float, run: int = 1, **detail: Any) -> dict[str, Any]:
    return {"name": name, "run": run, "started_at": time_at(start), "seconds": seconds, "detail": detail}


def make_canary(
    path: str, node: str, kind: str | None = "kv2", problem: str | None = None, **overrides: Any
) -> dict[str, Any]:
    proof = {"path": path, "node": node, "readable": problem is None, "problem": problem, "kind": kind}
    return {"fields": ["value"], "values": None, "lease_id": None, **proof, **overrides}


DYNAMIC_CANARY = make_canary(
    "database/creds/readonly", NODES[0], "dynamic", lease_id="database/creds/readonly/L1", lease_revoked=True
)
DATA: dict[str, Any] = {
    "started_at": time_at(0),
    "nodes": NODES,
    "runs": 1,
    "steps": [
        make_step("Choose the snapshot", 0, 2, skipped_snapshots=["prod-newer.snap"]),
        make_step("Restore the snapshot", 2, 8, peers=3.25, leader=NODES[0]),
        make_step("Tolerates the loss of a node", 10, 10, problem=""),
    ],
    "restore": "done",
    "readable_at": time_at(10),
    "server_versions": ["1.21.0"],
    "snapshot": {
        "path": "/recovery/prod-20261124T020000Z.snap",
        "store": "s3://backups/prod",
        "taken_at": "2026-11-24T02:00:00+00:00",
        "index": 4711,
        "sha256": SHA256,
        "size": 48211,
        "manifest": {"cluster_name": "prod", "vault_version": "1.21.0", "taken_by": {"user": "ops", "host": "vault-2"}},
        "rejected": [],
    },
    "checks": [{"name": "every node responds", "result": "passed", "detail": "3 nodes"}],
    "secrets": [*(make_canary("secret/dr/canary", node) for node in NODES), DYNAMIC_CANARY],
    "dynamic_canaries": ["database/creds/readonly"],
    "redundant": True,
}


class Page(HTMLParser):
    """Parse a page into its tags and its text with single spaces."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.raw, self.tags = "", list[tuple[str, dict[str, str | None]]]()
        self.feed(text)
        self.text = " ".join(self.raw.split())

    def handle_data(self, data: str) -> None:
        self.raw += f" {data} "

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))


def make_record(
    status: str = RECOVERED, *, ended: float = 20, objective: float = 900, **overrides: Any
) -> dict[str, Any]:
    failure_details = (
        {"problem": "The leader refused.", "failed_task": "Restore the snapshot"} if status == FAILED else {}
    )
    run_result = RunResult(status, objective, 93600, versions={"ansible": "2.19.0"}, **failure_details)
    return build_record(Journal(Path("/x"), {**DATA, **overrides}), run_result, START + timedelta(seconds=ended))


def render_text(status: str = RECOVERED, **overrides: Any) -> str:
    return Page(html(make_record(status, **overrides))).text


def test_successful_recovery() -> None:
    text = render_text()
    for expected in (
        "Vault recovery of prod, 2026-11-24 03:00:00 UTC",
        "✓ RECOVERED. Vault has served secrets since 03:00:10 UTC.",
        "Recovery time (RTO): 10 s (objective 15 min, met)",
        "Restore the snapshot 2.0 s 8.0 s peers: 3.2 s, leader: https://vault-1:8200",
        "secret/dr/canary https://vault-3:8200 ✓ readable kv2, fields: value",
        "database/creds/readonly https://vault-1:8200 ✓ readable dynamic",
        "Store s3://backups/prod Taken at 2026-11-24T02:00:00+00:00 Taken by ops on vault-2",
        f"Verified SHA-256 {SHA256}",
        "every node responds ✓ passed 3 nodes",
        "ansible 2.19.0, server 1.21.0",
    ):
        assert expected in text
    assert "Open points" not in text
    assert make_record()["remarks"] == []


def test_failed_recovery_shows_the_task_and_the_reason_and_the_next_step() -> None:
    text = render_text(FAILED, readable_at=None, secrets=[], redundant=None, steps=DATA["steps"][:1], restore="begun")
    for value in (
        "✗ FAILED",
        '"Restore the snapshot" failed.',
        "result is unknown",
        "The leader refused.",
        "the same command again",
    ):
        assert value in text
    assert "lost-window" not in text


@pytest.mark.parametrize(
    ("restore", "expected"), [(None, "No snapshot was restored."), ("done", "The snapshot is restored.")]
)
def test_failed_recovery_has_the_state_of_the_restore(restore: str | None, expected: str) -> None:
    assert expected in render_text(FAILED, restore=restore)


def test_failed_recovery_does_not_claim_that_no_dynamic_canary_is_configured() -> None:
    text = render_text(FAILED, secrets=DATA["secrets"][:3], dynamic_canaries=[])
    assert "No dynamic canary was issued" not in text


FUTURE_SNAPSHOT = {**DATA["snapshot"], "taken_at": time_at(60)}
UNDATED_SNAPSHOT = {**DATA["snapshot"], "taken_at": None}


@pytest.mark.parametrize(
    ("status", "changed", "rto", "rpo"),
    [
        (RECOVERED, {}, "met", "met"),
        (RECOVERED, {"snapshot": FUTURE_SNAPSHOT}, "met", "not known: the clocks differ"),
        (RECOVERED, {"snapshot": UNDATED_SNAPSHOT}, "met", "not known"),
        (RECOVERED, {"snapshot": UNDATED_SNAPSHOT, "secrets": [], "readable_at": None}, "not measured", "not known"),
        # The static canaries were readable at first. Then a dynamic canary or a later run failed.
        (FAILED, {}, "not measured", "met"),
        (FAILED, {"ended": 901}, "missed, not readable yet", "met"),
        (FAILED, {"restore": "begun"}, "not measured", "not restored"),
        (FAILED, {"restore": None, "snapshot": None}, "not measured", "not measured"),
    ],
)
def test_the_verdicts_on_the_objectives(status: str, changed: dict[str, Any], rto: str, rpo: str) -> None:
    result = make_record(status, **changed)
    facts = [fact.text for fact in build_report(result).facts]
    for name, word in (("rto", rto), ("rpo", rpo)):
        assert verdict(result, name) == word
        assert result[f"{name}_met"] is {"met": True, "missed": False}.get(word.split(",")[0])
        (line,) = (text for text in facts if f"({name.upper()}): " in text)
        assert word.replace("missed", "MISSED") in line


def test_recovery_that_failed_before_its_first_step() -> None:
    text = render_text(
        FAILED, steps=[], snapshot=None, checks=[], secrets=[], redundant=None, restore=None, readable_at=None
    )
    assert "FAILED" in text
    assert "Vault recovery of an unnamed cluster" in text
    assert "No snapshot was restored." in text


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ({"objective": 5}, "The RTO was MISSED."),
        ({"snapshot": {**DATA["snapshot"], "taken_at": "2026-11-20T00:00:00+00:00"}}, "The RPO was MISSED."),
        ({"redundant": False}, "loss of a node: NO"),
        ({"secrets": []}, "Canaries read: NONE"),
        ({"steps": [make_step("Wait", 0, 1, problem="2 voters of 3")]}, "Step 'Wait': 2 voters of 3"),
        (
            {"snapshot": {**DATA["snapshot"], "manifest": {"flagged": "the index went back"}}},
            "flagged when it was taken: the index went back",
        ),
        (
            {"snapshot": {**DATA["snapshot"], "rejected": [{"store": "s3://b", "name": "n", "problem": "cut short"}]}},
            "Rejected snapshot s3://b/n: cut short",
        ),
        (
            {"secrets": [{**DYNAMIC_CANARY, "lease_revoked": False}]},
            "issued by database/creds/readonly was not revoked",
        ),
    ],
)
def test_findings(changed: dict[str, Any], expected: str) -> None:
    text = render_text(**changed)
    assert ("! RECOVERED. 1 open point." in text) is ("not revoked" in expected)
    assert expected in text


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ({"checks": [{"name": "space", "result": "not checked", "detail": "unknown"}]}, "space - not checked unknown"),
        ({"secrets": DATA["secrets"][:3], "dynamic_canaries": []}, "No dynamic canary was issued (vault_recovery_dyn"),
        ({"secrets": DATA["secrets"][:3]}, "The dynamic canaries were not issued: database/creds/readonly."),
        ({"redundant": None}, "loss of a node: not known"),
    ],
)
def test_lists_checks_that_were_not_done(changed: dict[str, Any], expected: str) -> None:
    text = render_text(**changed)
    assert expected in text


def test_canary_that_is_unreadable_at_one_node() -> None:
    secrets = [
        make_canary("secret/a", NODES[0]),
        make_canary("secret/a", NODES[1], None, "permission denied"),
        make_canary("b", NODES[1]),
    ]
    text = render_text(secrets=secrets, readable_at=None)
    assert "secret/a https://vault-1:8200 ✓ readable" in text
    assert "secret/a https://vault-2:8200 ✗ NOT READABLE permission denied" in text


def test_lists_a_dynamic_canary_that_was_not_issued() -> None:
    secrets = [make_canary("database/creds/readonly", NODES[0], None, "the database refused")]
    text = render_text(secrets=secrets, dynamic_canaries=["/database/creds/readonly/"], readable_at=None)
    assert "database/creds/readonly https://vault-1:8200 ✗ NOT READABLE the database refused" in text


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ({"steps": [make_step("Step", 0, 1)] * 201}, "And 1 more."),
        ({"secrets": [DYNAMIC_CANARY] * 201}, "And 1 more."),
        ({"checks": [{"name": "x", "result": "not checked", "detail": "y"}] * 300}, "And 100 more."),
    ],
)
def test_reports_omitted_rows(changed: dict[str, Any], expected: str) -> None:
    assert expected in render_text(**changed)
    assert expected not in render_text()


def test_hides_secrets() -> None:
    secrets = [
        make_canary("secret/a", NODES[0], values={"value": "hunter2"}),
        {**DYNAMIC_CANARY, "values": {"password": "hunter2"}},
    ]
    content = html(make_record(secrets=secrets))
    assert "hunter2" not in content
    assert "readonly/L1" not in content


def parse_bars(content: str) -> list[tuple[str | None, float, float]]:
    (drawing,) = re.findall(r"<svg.*?</svg>", content)
    root = ElementTree.fromstring(drawing)  # noqa: S314
    rects = [element for element in root if (element.tag or "").endswith("rect")]
    return [(element.get("class"), float(element.get("x", "0")), float(element.get("width", "0"))) for element in rects]


def test_timeline_is_to_scale() -> None:
    timeline = parse_bars(html(make_record()))
    assert [kind for kind, _x, _width in timeline] == ["passed"] * 3
    (_kind1, first_x, choose_width), (_kind2, second_x, restore_width), (_kind3, _x, redundant_width) = timeline
    assert (restore_width, redundant_width, second_x - first_x) == pytest.approx(
        (4 * choose_width, 5 * choose_width, choose_width), abs=0.2
    )


def test_timeline_shows_aborted_runs_and_the_time_between_runs() -> None:
    steps = [make_step("One", 0, 1), make_step("Two", 8, 1, run=2, problem="slow")]
    timeline = parse_bars(html(make_record(FAILED, ended=10, runs=2, steps=steps, readable_at=None)))
    assert [kind for kind, _x, _width in timeline] == ["passed", "skipped", "aborted", "failed"]
    assert timeline[1][2] == pytest.approx(7 * timeline[0][2], abs=0.5)


@pytest.mark.parametrize("reason", Restart)
def test_timeline_shows_the_whole_name_of_a_step(reason: Restart) -> None:
    name = f"Restart every node: {reason.value}"
    content = html(make_record(runs=2, steps=[make_step(name, 0, 1)]))
    lines = re.findall(r'<text class="label"[^>]*>(.*?)</text>', content)
    assert " ".join(lines) == f"{name} (run 1)"


def test_page_loads_no_other_resources() -> None:
    content = html(make_record())
    assert {tag for tag, _attrs in Page(content).tags} & {"script", "link", "img", "iframe", "object", "a"} == set()
    assert not re.search(r"url\(|@import|src=", content)


@given(st.text(min_size=1))
def test_escapes_all_values(text: str) -> None:
    hostile = f"</td></pre><script>alert(1)</script>{text}<img src=x onerror=y>\" onload='z' \u202e\ud800"
    secrets = [
        {**make_canary(hostile, hostile, hostile, hostile), "fields": [hostile]},
        {**DYNAMIC_CANARY, "path": hostile, "node": hostile},
    ]
    manifest = {
        "cluster_name": {hostile: hostile},
        "vault_version": [hostile],
        "taken_by": {"user": hostile},
        "flagged": hostile,
    }
    hostile_record = {
        **make_record(FAILED),
        "problem": hostile,
        "failed_task": hostile,
        "operator": hostile,
        "nodes": [hostile],
        "versions": {hostile: hostile},
        "safety_snapshot": hostile,
        "snapshot": {**DATA["snapshot"], "path": hostile, "store": hostile, "sha256": hostile, "manifest": manifest},
        "rejected_snapshots": [{"path": hostile, "problem": hostile}],
        "checks": [{"name": hostile, "result": hostile, "detail": hostile}],
        "secrets": secrets,
        "steps": [{**make_step(hostile, 0, 1), "detail": {hostile: hostile, "problem": hostile}}],
    }
    content = html(hostile_record)
    tags = Page(content).tags
    assert {tag for tag, _attrs in tags} & {"script", "img"} == set()
    assert not any(name.startswith("on") for _tag, attrs in tags for name in attrs)
    assert "\u202e" not in content.encode().decode()


@pytest.mark.parametrize("value", ["\x00", "\x1b[2J", "\u202e", "\ud800", "\u2066", "\x85"])
def test_replaces_unprintable_characters(value: str) -> None:
    assert printable(f"a{value[0]}b\n\tc") == "a\N{REPLACEMENT CHARACTER}b\n\tc"


def test_truncates_long_values() -> None:
    assert printable("x" * MAX_LENGTH) == "x" * MAX_LENGTH
    assert printable("x" * (MAX_LENGTH + 1)) == "x" * MAX_LENGTH + " …"


class TestUnwritablePage:
    @pytest.fixture
    def recovery(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Recorder:
        monkeypatch.setattr(lock, "current_holder", lambda: lock.Holder(os.getpid(), "now", "controller", "root"))
        recovery = Recorder(tmp_path, writes=True)
        recovery.start(NODES, START)
        return recovery

    def end(self, recovery: Recorder, status: str) -> dict[str, Any]:
        recovery.step(CANARY_STEP, {}, {}, START + timedelta(seconds=10))
        return recovery.end(RunResult(status, 900, problem="a\ud800b"), START + timedelta(seconds=20))

    @pytest.mark.parametrize("status", [RECOVERED, FAILED])
    def test_does_not_change_the_outcome(
        self, recovery: Recorder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, status: str
    ) -> None:
        (tmp_path / "recovery-20261124T030020Z.html").mkdir()
        result = self.end(recovery, status)
        assert [Path(name).suffix for name in result["record_files"]] == [".json", ".md"]
        assert read_json(Path(result["record_files"][0]))["status"] == status
        (problem,) = result["unwritten"]
        assert "Cannot write the HTML recovery report" in problem
        assert "Is a directory" in problem
        assert (tmp_path / JOURNAL_FILE).exists() is (status == FAILED)
        monkeypatch.setattr(lock, "current_holder", lambda: lock.Holder(os.getpid(), "now", "controller", "alice"))
        recovery.start(NODES, START + timedelta(seconds=60))

    def test_template_error_is_reported(self, recovery: Recorder, monkeypatch: pytest.MonkeyPatch) -> None:
        def fail_to_render(_report: Any) -> str:
            raise ImportError("No module named 'jinja2'")

        monkeypatch.setattr(files, "render_page", fail_to_render)
        result = self.end(recovery, RECOVERED)
        assert "No module named 'jinja2'" in result["unwritten"][0]
        assert not result.get("failed")

    def test_replaces_values_that_are_not_unicode(self, recovery: Recorder) -> None:
        result = self.end(recovery, FAILED)
        assert [Path(name).suffix for name in result["record_files"]] == [".json", ".md", ".html"]
        assert "unwritten" not in result
        assert "a\N{REPLACEMENT CHARACTER}b" in Path(result["record_files"][2]).read_text(encoding="utf-8")


def replay_until(seconds, **fields):
    return {**DATA["snapshot"], "replay": {"recovered_to": time_at(seconds)}, **fields}


def test_the_age_after_a_replay_is_not_the_snapshots():
    text = render_text(snapshot=replay_until(-100_000, log_notes=["A segment is missing."]))
    assert "Lost time (RPO): 1 d 3 h" in text
    assert [words for words in ("snapshot was", "Age of the snapshot", "from the snapshot") if words in text] == []


@pytest.mark.parametrize(("recovered_to", "age"), [(-5, 5), (1, 1), (58, 4), (500, None)])
def test_a_log_that_grew_after_the_first_start_is_no_fault_of_the_clocks(recovered_to, age):
    steps = [make_step("Choose the snapshot", 60 * run, 2, run + 1) for run in range(3)]
    record = make_record(snapshot=replay_until(recovered_to), steps=steps, runs=3, ended=600)
    assert (record["rpo_seconds"], "clocks" in verdict(record, "rpo")) == (age, age is None)

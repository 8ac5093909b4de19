# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that no alert is silently lost or accepted twice when the log store, a receiver or the power fails."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_timestamp
from hypothesis import given, settings
from hypothesis import strategies as st
from unit.notify.deliveries import Crashed, World, get_delivery_findings

HOLD_SECONDS = 600
URGENT = ("high", "critical")
ALERT_SEVERITIES = ("medium", "high", "critical")


def _reject_odd_ids(ids: list[str]) -> int:
    return 400 if any(int(event_id[1:]) % 2 for event_id in ids) else 200


replies = st.sampled_from([200, 200, 200, 500, 429, 400, 401, "hang", "refuse", _reject_odd_ids])
step = st.fixed_dictionaries(
    {
        "store": st.sampled_from(["ready", "ready", "unready", "unreachable", "unknown"]),
        "a": replies,
        "b": replies,
        "begin": st.lists(st.tuples(st.integers(0, 5), st.sampled_from(["low", *ALERT_SEVERITIES])), max_size=4),
        "end": st.lists(st.integers(0, 5), max_size=3),
        "crash": st.none() | st.tuples(st.integers(1, 6), st.booleans()),
        "later": st.sampled_from([1, 300, 300, 4000]),
    }
)


class Host:
    """Simulate the detector, which repeats events until a run completes and reports findings."""

    def __init__(self, config: dict[str, Any]) -> None:
        self.world = World(("a", "b"), hold_seconds=HOLD_SECONDS, **config)
        self.events: dict[str, dict[str, Any]] = {}
        self.open_findings: dict[int, dict[str, Any]] = {}
        self.delivery_findings: dict[str, dict[str, Any]] = {}
        self.pending: list[dict[str, Any]] = []
        self.rejected: dict[str, set[str]] = {}
        self.stored_ids: set[str] = set()
        self.ready_since: float | None = None
        self.reported_drops = 0

    def add(self, **options: Any) -> dict[str, Any]:
        event = self.world.event(**options)
        self.events[event["id"]] = event
        self.pending.append(event)
        return event

    def report_delivery_problems(self) -> None:
        findings = {finding.fingerprint: finding for finding in get_delivery_findings(self.world.disk)}
        for name in set(self.delivery_findings) - set(findings):
            self.add(**{**self.delivery_findings.pop(name), "state": "resolved"})
        for name in set(findings) - set(self.delivery_findings):
            problem = findings[name]
            self.delivery_findings[name] = {
                "severity": problem.severity,
                "rule": problem.rule,
                "subject": problem.subject,
                "finding": name,
            }
            self.add(**self.delivery_findings[name], evidence=dict(problem.evidence))
            self.reported_drops += problem.evidence.get("dropped", 0)

    def step(self, scenario: dict[str, Any]) -> None:
        world = self.world
        self.report_delivery_problems()
        for number in scenario["end"]:
            if number in self.open_findings:
                self.add(**{**self.open_findings.pop(number), "state": "resolved"})
        for number, severity in scenario["begin"]:
            state = "reminded" if number in self.open_findings else "new"
            self.open_findings.setdefault(number, {"severity": severity, "finding": f"finding {number}"})
            self.add(**{**self.open_findings[number], "state": state})
        world.replies = {"a": scenario["a"], "b": scenario["b"]}
        world.crash_at, world.crash_saved = scenario["crash"] or (None, False)
        started, crashed = world.now, False
        try:
            world.run(*self.pending, store=scenario["store"], advance_seconds=scenario["later"])
            self.pending = []
        except Crashed:
            crashed = True
        self.record_store_state(scenario["store"], started, saved=world.saves > 1 or not crashed or world.crash_saved)
        for (name, ids), status in zip(world.calls, world.statuses):
            if status == 401 or (status == 400 and len(ids) == 1):
                for event_id in ids:
                    self.rejected.setdefault(event_id, set()).add(name)
                if not crashed:
                    assert name in [finding.subject for finding in world.findings]
            if scenario["store"] == "ready" and world.config["when"] == "degraded":
                assert all(self.events[event_id]["state"] == "resolved" for event_id in ids)

    def record_store_state(self, store: str, now: float, *, saved: bool) -> None:
        if not saved:
            return
        if store != "ready":
            self.ready_since = None
            return
        self.ready_since = now if self.ready_since is None else self.ready_since
        if (when := self.world.config["when"]) != "always":
            held = {name for name, event in self.events.items() if when != "auto" or event["severity"] not in URGENT}
            dequeued_ids = held - {entry["event"]["id"] for entry in self.world.disk["queue"]}
            self.stored_ids |= {
                event_id
                for event_id in dequeued_ids
                if now - max(self.ready_since, self.get_event_time(event_id)) >= HOLD_SECONDS - 2
            }

    def get_event_time(self, event_id: str) -> float:
        return parse_timestamp(self.events[event_id]["time"])


@settings(max_examples=2 * settings().max_examples, deadline=None)
@given(
    st.lists(step, min_size=1, max_size=12),
    st.sampled_from(["first", "all"]),
    st.sampled_from(["auto", "degraded", "always"]),
    st.sampled_from([3, 1000]),
)
def test_every_alert_is_accepted_or_reported_and_none_is_accepted_twice(
    steps: list[dict[str, Any]], to: str, when: str, spool_max: int
) -> None:
    host = Host({"to": to, "when": when, "spool_max": spool_max})
    world = host.world
    healthy_step = {"store": "unknown", "a": 200, "b": 200, "begin": [], "end": [], "crash": None, "later": 4000}
    for item in steps:
        host.step(item)
    for _iteration in range(4):
        host.step(healthy_step)
    assert world.disk["queue"] == []

    accepted_ids = {name: set(ids) for name, ids in world.accepted_ids.items()}
    lost_ids = []
    for item, event in host.events.items():
        if event["state"] == "resolved" or (event["severity"] not in ALERT_SEVERITIES):
            continue
        recipients = {"a", "b"} - ({event["subject"]} if event["rule"] == "delivery.rejected" else set())
        responders = [name for name in recipients if item in accepted_ids[name] or name in host.rejected.get(item, ())]
        delivered = (
            any(item in ids for ids in accepted_ids.values()) if to == "first" else len(responders) == len(recipients)
        )
        if not (delivered or len(responders) == len(recipients) or item in host.stored_ids):
            lost_ids.append(item)
    if to == "all":
        # An event that a destination accepted before it was dropped is not lost, so it is not counted.
        lost_ids = (
            [item for item in lost_ids if not any(item in ids for ids in accepted_ids.values())]
            if spool_max == 3
            else lost_ids
        )
    assert len(lost_ids) <= host.reported_drops + world.disk["dropped"]
    assert spool_max == 3 or not lost_ids

    for name, ids in world.accepted_ids.items():
        for item in set(ids):
            assert ids.count(item) == 1 or (name, item) in world.unsaved_acks
        announced: set[str] = set()
        for item in ids:
            event = host.events[item]
            assert (
                event["state"] != "resolved" or event["fingerprint"] in announced or (name, item) in world.unsaved_acks
            )
            announced.add(event["fingerprint"])

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test when, where and how often events are sent, and how delivery failures are reported."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import Response
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery, spool
from unit.notify.deliveries import Crashed, World, get_delivery_findings


@pytest.fixture
def world() -> World:
    return World()


def list_findings(world: World) -> list[tuple[str, str]]:
    return [(finding.rule, finding.subject) for finding in world.findings]


def get_counts(report: dict[str, Any]) -> tuple[int, int, int, int]:
    return report["sent"], report["waiting"], report["rejected"], report["dropped"]


# Conditions


@pytest.mark.parametrize("store", ["unready", "unreachable", "unknown", "unconfigured"])
def test_all_events_are_sent_while_the_log_store_is_not_ready(world: World, store: str) -> None:
    assert get_counts(world.run(world.event(), world.event(), store=store)) == (2, 0, 0, 0)
    assert world.accepted_ids == {"a": ["e1", "e2"], "b": []}


def test_nothing_is_sent_while_the_log_store_is_ready(world: World) -> None:
    assert get_counts(world.run(world.event("medium"), store="ready")) == (0, 1, 0, 0)
    assert world.calls == []


@pytest.mark.parametrize(("config", "sent"), [({}, ["e2"]), ({"when": "degraded"}, [])])
def test_critical_event_is_sent_while_the_log_store_is_ready_unless_the_user_declines(config, sent):
    world = World(**config)
    world.run(world.event("medium"), world.event("critical"), store="ready")
    assert world.accepted_ids["a"] == sent


def test_critical_event_and_its_resolution_outlast_the_hold_time(world):
    world.replies = {"a": 500, "b": 500}
    world.run(world.event("critical", finding="f"), store="ready")
    world.run(world.event("low", state="resolved", finding="f"), store="ready")
    for _iteration in range(5):
        report = world.run(store="ready")
        assert report["waiting"] > report["held"]
    world.replies["a"] = 200
    world.now += 3600
    world.run(store="ready")
    assert world.accepted_ids["a"] == ["e1", "e2"]


def test_held_events_are_not_in_the_metrics_of_undelivered_events():
    def read_metrics(report):
        lines = metrics.render({"delivery": report}, 0).splitlines()
        values = dict(line.split() for line in lines if line.startswith("host_detection_delivery_"))
        return [float(values[f"host_detection_delivery_{name}"]) for name in ("waiting", "dropped")]

    world = World(spool_max=2)
    world.replies = {"a": 500, "b": 500}
    for number in range(5):
        events = [world.event("medium", state, f"f{number}") for state in ("new", "reminded", "resolved")]
        assert read_metrics(world.run(*events, store="ready")) == [0, 0]
    assert read_metrics(world.run(*(world.event("critical") for _number in range(3)), store="ready")) == [2, 1]


def test_mode_always_sends_regardless_of_the_log_store() -> None:
    world = World(when="always")
    assert get_counts(world.run(world.event(), store="ready")) == (1, 0, 0, 0)


def test_mode_always_keeps_events_until_a_webhook_accepts_them() -> None:
    world = World(when="always")
    world.replies = {"a": 500, "b": 500}
    world.run(world.event(), store="ready")
    for _iteration in range(20):
        assert world.run(store="ready")["waiting"] == 1


def test_event_is_kept_until_the_hold_time_ends(world: World) -> None:
    world.run(world.event("medium"), store="ready")
    assert world.run(store="ready", advance_seconds=299)["waiting"] == 1
    assert world.run(store="ready")["waiting"] == 1
    assert world.run(store="ready")["waiting"] == 0
    world.run(store="unreachable")
    assert world.accepted_ids["a"] == []


def test_event_is_sent_if_the_log_store_fails_within_the_hold_time(world: World) -> None:
    world.run(world.event(), store="ready")
    world.run(store="ready")
    world.run(store="unready")
    assert world.accepted_ids["a"] == ["e1"]


def test_hold_time_restarts_after_an_outage_of_the_log_store(world: World) -> None:
    world.replies = {"a": "refuse", "b": "refuse"}
    world.run(world.event("medium"), store="ready")
    world.run(store="unreachable")
    world.run(store="ready")
    assert world.run(store="ready")["waiting"] == 1
    assert world.run(store="ready")["waiting"] == 0


def test_clock_that_was_set_back_does_not_delay_events_for_years(world: World) -> None:
    world.replies = {"a": 500, "b": 500}
    world.run(world.event(), store="ready")
    world.run(store="unready")
    world.now -= 10 * 365 * 86400
    world.replies = {"a": 200, "b": 200}
    world.run(store="unready")
    assert world.accepted_ids["a"] == ["e1"]
    world.now += 10 * 365 * 86400
    world.run(world.event(), store="ready")
    world.now -= 10 * 365 * 86400
    world.run(store="ready")
    world.run(store="ready")
    assert world.run(store="ready")["waiting"] == 0


@pytest.mark.parametrize(("least", "sent"), [("info", 5), ("medium", 3), ("critical", 1)])
def test_only_severe_events_are_sent(least: str, sent: int) -> None:
    world = World(min_severity=least)
    events = [world.event(severity) for severity in ("info", "low", "medium", "high", "critical")]
    assert get_counts(world.run(*events)) == (sent, 0, 0, 0)


def test_report_about_lost_alerts_is_always_sent() -> None:
    world = World(min_severity="critical")
    world.run(world.event("medium", rule="delivery.rejected", subject="b"))
    assert world.accepted_ids["a"] == ["e1"]


def test_without_destinations_no_event_is_kept() -> None:
    world = World(())
    assert get_counts(world.run(world.event())) == (0, 0, 0, 0)


# Destinations


def test_next_destination_gets_events_that_the_previous_one_did_not_accept(world: World) -> None:
    world.replies["a"] = "refuse"
    assert get_counts(world.run(world.event())) == (1, 0, 0, 0)
    assert world.accepted_ids == {"a": [], "b": ["e1"]}
    world.replies["a"] = 200
    world.now += 3600
    world.run()
    assert world.accepted_ids["a"] == []


def test_mode_all_sends_each_event_once_to_every_destination() -> None:
    world = World(to="all")
    world.replies["b"] = 503
    assert get_counts(world.run(world.event())) == (1, 1, 0, 0)
    world.replies["b"] = 200
    world.now += 3600
    assert get_counts(world.run()) == (1, 0, 0, 0)
    assert world.accepted_ids == {"a": ["e1"], "b": ["e1"]}


def test_most_severe_event_is_sent_first(world: World) -> None:
    world.run(world.event("medium"), world.event("critical"), world.event("high"), world.event("critical"))
    assert world.accepted_ids["a"] == ["e2", "e4", "e3", "e1"]


def test_batch_has_at_most_fifty_events(world: World) -> None:
    world.run(*[world.event() for _number in range(120)])
    assert [len(ids) for _name, ids in world.calls] == [50, 50, 20]


def test_oversized_event_is_sent_without_its_evidence(world: World) -> None:
    world.run(world.event(evidence={"much": "x" * 100_000}))
    assert world.bodies[0]["events"][0]["evidence"] == {"cut": "too long to send, see alerts.log"}


# Resolved events


def test_resolved_event_goes_only_to_the_destination_that_has_the_alert(world: World) -> None:
    world.replies["a"] = 500
    world.run(world.event(finding="f"))
    world.replies["a"] = 200
    world.now += 3600
    world.run(world.event(state="resolved", finding="f"))
    assert world.accepted_ids == {"a": [], "b": ["e1", "e2"]}
    world.run(world.event(state="resolved", finding="f"))
    assert world.accepted_ids["b"] == ["e1", "e2"]


def test_resolved_event_of_an_unsent_alert_is_not_sent(world: World) -> None:
    assert get_counts(world.run(world.event(state="resolved", finding="f"))) == (0, 0, 0, 0)
    assert get_counts(world.run(world.event("low", finding="f"))) == (0, 0, 0, 0)
    assert get_counts(world.run(world.event("low", state="resolved", finding="f"))) == (0, 0, 0, 0)
    assert world.calls == []


def test_resolved_event_is_queued_behind_its_alert(world: World) -> None:
    world.replies = {"a": 500, "b": 500}
    world.run(world.event(finding="f"))
    assert world.run(world.event(state="resolved", finding="f"))["waiting"] == 2
    world.replies["a"] = 200
    world.now += 3600
    world.run()
    assert world.accepted_ids["a"] == ["e1", "e2"]


def test_resolved_event_of_a_sent_alert_is_sent_even_if_the_log_store_is_ready(world: World) -> None:
    world.run(world.event("medium", finding="f"), world.event("medium"))
    world.run(world.event("medium", state="resolved", finding="f"), world.event("medium"), store="ready")
    assert world.accepted_ids["a"] == ["e1", "e2", "e3"]


def test_resolved_event_of_a_sent_alert_is_kept_after_the_hold_time(world: World) -> None:
    world.run(world.event(finding="f"))
    world.replies["a"] = 500
    for events in ([world.event(state="resolved", finding="f")], [], [], []):
        world.run(*events, store="ready")
    world.replies["a"] = 200
    world.now += 3600
    world.run(store="ready")
    assert world.accepted_ids["a"] == ["e1", "e2"]


def test_resolved_event_of_an_alert_in_the_log_store_is_not_sent(world: World) -> None:
    world.run(world.event("medium", finding="f"), store="ready")
    for _iteration in range(3):
        world.run(store="ready")
    world.run(world.event("medium", state="resolved", finding="f"))
    assert world.calls == []


def test_resolved_event_is_not_sent_if_the_finding_is_open_again(world: World) -> None:
    world.run(world.event(finding="f"))
    world.replies["a"] = 500
    world.run(world.event(state="resolved", finding="f"))
    world.replies["a"] = 200
    world.now += 3600
    assert world.run(world.event(finding="f"))["waiting"] == 0
    assert world.accepted_ids["a"] == ["e1", "e3"]


def test_resolved_event_is_not_sent_before_an_earlier_held_event(world: World) -> None:
    world.run(world.event(finding="f"))
    world.run(world.event(state="reminded", finding="f"), store="ready", advance_seconds=1)
    world.run(world.event(state="resolved", finding="f"), store="ready", advance_seconds=1)
    world.run()
    assert world.accepted_ids["a"] == ["e1", "e2", "e3"]


def test_pagerduty_gets_resolve_actions() -> None:
    world = World(("p",))
    world.types["p"] = "pagerduty"
    world.run(world.event(finding="f"))
    world.run(world.event(state="resolved", finding="f"))
    assert [body["event_action"] for body in world.bodies] == ["resolve"]


# Refusals


def test_refused_event_goes_to_the_next_destination_and_is_reported(world: World) -> None:
    world.replies["a"] = 403
    assert get_counts(world.run(world.event())) == (1, 0, 1, 0)
    assert world.accepted_ids["b"] == ["e1"]
    assert list_findings(world) == [("delivery.rejected", "a")]
    assert world.findings[0].summary == "The webhook a refused 1 alert (HTTP 403)."
    assert world.report["destinations"]["a"]["problem"] == "It returned HTTP 403."


@pytest.mark.parametrize("status", [400, 401, 403, 404])
@pytest.mark.parametrize("store", ["ready", "unreachable"])
def test_urgent_alert_that_all_destinations_refuse_arrives_once_after_the_fault(status, store):
    world = World(when="auto")
    world.replies = {"a": status, "b": status}
    world.run(world.event(), store=store)
    world.run(store=store)
    assert world.findings[0].summary == f"The webhook a refused 1 alert (HTTP {status})."
    world.replies = {"a": 200, "b": 200}
    world.run(store=store)
    assert world.run(store=store)["waiting"] == 0
    assert [*world.accepted_ids["a"], *world.accepted_ids["b"]] == ["e1"]


def test_alerts_that_are_always_refused_block_no_other_and_end_after_a_day():
    world = World(("a",))
    poisoned = [world.event() for _number in range(delivery.MAX_REFUSALS - 5)]
    world.replies["a"] = lambda ids: 200 if ids == ["later"] else 400
    world.run(*poisoned)
    world.run(world.event("medium", id="later"), advance_seconds=86400)
    assert world.calls[1] == ("a", ["later"])
    assert world.run()["waiting"] == 0


def test_medium_event_that_all_destinations_refuse_is_dropped_and_reported(world: World) -> None:
    world.replies = {"a": 401, "b": 404}
    assert get_counts(world.run(world.event("medium"))) == (0, 0, 1, 0)
    assert list_findings(world) == [("delivery.rejected", "a"), ("delivery.rejected", "b")]
    assert world.run()["waiting"] == 0
    assert world.calls == []


@pytest.mark.parametrize("status", [400, 403, 406])
def test_one_invalid_event_does_not_block_the_others(world: World, status: int) -> None:
    world.replies["a"] = lambda ids: status if "e3" in ids else 200
    assert get_counts(world.run(*[world.event() for _number in range(5)])) == (5, 0, 1, 0)
    assert sorted(world.accepted_ids["a"]) == ["e1", "e2", "e4", "e5"]
    assert world.accepted_ids["b"] == ["e3"]
    assert list_findings(world) == [("delivery.rejected", "a")]


def test_wrong_token_causes_only_one_request_per_batch(world: World) -> None:
    world.replies["a"] = 401
    world.run(*[world.event() for _number in range(100)])
    assert [name for name, _ids in world.calls] == ["a", "a", "b", "b"]


def test_destination_is_skipped_after_the_maximum_number_of_refusals(world: World) -> None:
    world.replies["a"] = 400
    assert get_counts(world.run(*[world.event() for _number in range(200)]))[:2] == (200, 0)
    assert sum(name == "a" for name, _ids in world.calls) == delivery.MAX_REFUSALS


def test_refusal_is_reported_until_the_destination_accepts_all_events(world: World) -> None:
    world.replies["a"] = 403
    world.run(world.event())
    assert get_delivery_findings(world.disk) == world.findings
    world.run()
    assert list_findings(world) == [("delivery.rejected", "a")]
    world.replies["a"] = 200
    world.run(world.event())
    assert list_findings(world) == []


def test_refusal_by_one_destination_is_reported_to_the_others() -> None:
    world = World(to="all")
    world.replies["a"] = 403
    world.run(world.event())
    world.run(world.event("medium", rule="delivery.rejected", subject="a"))
    assert world.calls == [("b", ["e2"])]
    assert world.disk["queue"] == []


def test_refusal_by_the_only_destination_is_reported_to_that_destination() -> None:
    world = World(("a",))
    world.run(world.event("medium", rule="delivery.rejected", subject="a"))
    assert world.accepted_ids["a"] == ["e1"]


def test_rejected_reports_about_refusals_do_not_cause_an_endless_loop() -> None:
    world = World()
    world.replies = {"a": 403, "b": 403}
    known_fingerprints: set[str] = set()
    events, total = [world.event("medium")], 0
    for _iteration in range(20):
        world.run(*events)
        total += len(events)
        new_findings = [finding for finding in world.findings if finding.fingerprint not in known_fingerprints]
        known_fingerprints.update(finding.fingerprint for finding in new_findings)
        events = [
            world.event("medium", rule=finding.rule, subject=finding.subject, finding=finding.fingerprint)
            for finding in new_findings
        ]
    assert total == 3
    assert world.disk["queue"] == []


# Failures


@pytest.mark.parametrize("reply", [408, 429, 500, 503, 301, "hang", "refuse"])
def test_temporary_failure_causes_a_backoff(reply: Any) -> None:
    world = World(("a",))
    world.replies["a"] = reply
    assert get_counts(world.run(world.event(), advance_seconds=1)) == (0, 1, 0, 0)
    assert list_findings(world) == []
    world.replies["a"] = 200
    assert get_counts(world.run(advance_seconds=58)) == (0, 1, 0, 0)
    assert world.calls == []
    world.now += 3
    assert get_counts(world.run()) == (1, 0, 0, 0)
    assert world.accepted_ids["a"] == ["e1"]


def test_backoff_doubles_up_to_half_an_hour_and_is_reset_by_a_success() -> None:
    world = World(("a",))
    world.replies["a"] = 500
    waits = []
    world.run(world.event("medium"), advance_seconds=0)
    for _iteration in range(8):
        waits.append(world.report["destinations"]["a"]["retry_in"])
        world.now += waits[-1] + 1
        world.run(advance_seconds=0)
    assert waits == [60, 120, 240, 480, 960, 1800, 1800, 1800]
    world.replies["a"] = 200
    world.now += 1801
    world.run()
    world.replies["a"] = 500
    assert world.run(world.event(), advance_seconds=0)["destinations"]["a"]["retry_in"] == 60


def test_a_high_alert_does_not_wait_for_the_backoff_of_lesser_ones() -> None:
    world = World(("a",))
    world.replies["a"] = 500
    for _iteration in range(6):
        world.run(world.event("medium"), advance_seconds=2000)
    world.run(advance_seconds=61)
    world.replies["a"] = 200
    assert world.run()["sent"] == 0
    assert world.run(world.event("high"))["sent"] == 7


def test_backoff_has_full_jitter() -> None:
    ceilings = []
    world = World(("a",))
    world.replies["a"] = 500

    def jitter(ceiling: float) -> float:
        ceilings.append(ceiling)
        return 0.0

    world.jitter = jitter
    for _iteration in range(3):
        world.run(world.event())
    assert ceilings == [60, 120, 240]
    assert all(0 <= delivery._full_jitter(60) <= 60 for _iteration in range(100))


@pytest.mark.parametrize(("asked", "waited"), [(600, 600), (86400, 3600)])
def test_retry_after_header_is_respected_up_to_an_hour(asked: float, waited: float) -> None:
    world = World(("a",))
    world.replies["a"] = Response(429, b"", asked)
    world.run(world.event(), advance_seconds=waited - 10)
    world.replies["a"] = 200
    assert world.run(advance_seconds=20)["waiting"] == 1
    assert world.run()["waiting"] == 0


def test_delivery_waits_if_the_retry_after_delay_is_short() -> None:
    replies = [Response(429, b"", 1), Response(429, b"", 2), Response(200)]
    world = World(("a",))
    world.replies["a"] = lambda _ids: replies.pop(0)
    before = world.now
    assert get_counts(world.run(world.event(), advance_seconds=0)) == (1, 0, 0, 0)
    assert 3 <= world.now - before < 4


def test_delivery_waits_for_a_short_retry_after_delay_at_most_three_times() -> None:
    world = World(("a",))
    world.replies["a"] = Response(429, b"", 0)
    assert get_counts(world.run(world.event())) == (0, 1, 0, 0)
    assert len(world.calls) == 4


def test_hanging_webhooks_do_not_delay_the_next_run() -> None:
    names = [f"d{number}" for number in range(12)]
    world = World(names)
    world.replies = dict.fromkeys(names, "hang")
    started = world.now
    world.run(world.event(), advance_seconds=0)
    assert world.now - started <= 60


def test_slow_first_destination_leaves_time_for_the_second() -> None:
    world = World(budget=8)
    world.replies["a"] = "hang"
    world.run(world.event())
    assert world.accepted_ids["b"] == ["e1"]


def test_events_beyond_the_time_budget_stay_queued() -> None:
    world = World(("a",), budget=10)
    world.types["a"] = "pagerduty"

    def reply_slowly(_ids: list[str]) -> int:
        world.now += 3
        return 202

    world.replies["a"] = reply_slowly
    report = world.run(*[world.event() for _number in range(10)])
    assert report["sent"] + report["waiting"] == 10
    assert 0 < report["sent"] < 5
    world.replies["a"] = 202
    assert world.run()["waiting"] == 0
    assert len(world.accepted_ids["a"]) == len(set(world.accepted_ids["a"])) == 10


# The spool


def test_full_spool_drops_the_least_severe_and_oldest_events_and_reports_it() -> None:
    world = World(spool_max=3)
    world.replies = {"a": 500, "b": 500}
    severities = ("medium", "high", "medium", "critical", "high")
    assert get_counts(world.run(*[world.event(severity) for severity in severities])) == (0, 3, 0, 2)
    assert [entry["event"]["id"] for entry in world.disk["queue"]] == ["e2", "e4", "e5"]
    assert world.findings[0].summary.startswith("2 findings dropped")
    world.run(world.event())
    assert world.findings[0].summary.startswith("3 findings dropped")


def test_number_of_dropped_events_is_kept_until_it_is_reported() -> None:
    world = World(spool_max=1)
    world.replies = {"a": 500, "b": 500}
    world.run(*[world.event() for _number in range(3)])
    assert list_findings(world) == [("delivery.dropped", "spool")]
    drop_notice = world.event("medium", rule="delivery.dropped", evidence={"dropped": 2})
    world.run(drop_notice, world.event())
    assert world.findings[0].evidence == {"dropped": 3}
    world.replies["a"] = 200
    world.now += 3600
    world.run()
    assert drop_notice["id"] in world.accepted_ids["a"]
    assert world.findings[0].evidence == {"dropped": 1}
    world.run(world.event("medium", rule="delivery.dropped", evidence={"dropped": 1}))
    assert list_findings(world) == []


def test_crash_between_acknowledgement_and_save_repeats_only_unsaved_events() -> None:
    world = World(("a",))
    world.crash_at = 3
    with pytest.raises(Crashed):
        world.run(*[world.event() for _number in range(120)])
    world.run()
    repeated = [name for name in set(world.accepted_ids["a"]) if world.accepted_ids["a"].count(name) > 1]
    assert len(set(world.accepted_ids["a"])) == 120
    assert sorted(repeated, key=lambda name: int(name[1:])) == [f"e{number}" for number in range(51, 101)]


def test_crash_after_the_save_repeats_nothing() -> None:
    world = World(("a",))
    world.crash_at, world.crash_saved = 3, True
    with pytest.raises(Crashed):
        world.run(*[world.event() for _number in range(120)])
    world.run()
    assert len(world.accepted_ids["a"]) == len(set(world.accepted_ids["a"])) == 120


def test_repeated_events_are_recognized(world: World) -> None:
    first, second = world.event(), world.event()
    world.run(first, first)
    world.run(first, second)
    world.run(first, second)
    assert world.accepted_ids["a"] == ["e1", "e2"]


def test_state_of_a_removed_destination_is_deleted(world: World) -> None:
    world.replies["a"] = 403
    world.run(world.event())
    world.names = ("b",)
    world.run()
    assert list_findings(world) == []
    assert set(world.disk["destinations"]) == {"b"}


def test_number_of_expected_resolved_events_is_limited(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(spool, "MAX_OPEN", 10)
    world.run(*[world.event() for _number in range(15)])
    assert list(world.disk["destinations"]["a"]["open"]) == [f"f{number}" for number in range(6, 16)]


# Reports


def test_no_secret_is_in_the_report_or_the_findings_or_the_spool(world: World) -> None:
    world.replies = {"a": "refuse", "b": 401}
    world.run(world.event())
    problems = {name: state["problem"] for name, state in world.report["destinations"].items()}
    assert problems == {"a": "a.example:443 is unreachable.", "b": "It returned HTTP 401."}
    assert "secret" not in f"{world.report}{world.findings}{world.disk}{world.options()}"


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ({"when": "never"}, "degraded, always"),
        ({"to": "some"}, "first, all"),
        ({"min_severity": "warning"}, "info, low, medium, high, critical"),
        ({"destinations": [{"name": "a", "url": "https://x/"}] * 2}, "'a' twice"),
        ({"spool_max": 0}, "spool_max"),
        ({"destinations": ["x"]}, r"destinations\[0\]"),
    ],
)
def test_invalid_configuration_is_rejected(config: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        delivery.Options.from_config(config)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The receiver's end of the assessment, and the choice of a test alert. The servers are simulated."""

from __future__ import annotations

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.counters import read_counters
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.marked_alert import (
    choose_alert,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.receipts import build_receipt
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import route_alert
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import delivery
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.outcomes import (
    Outcome,
    choose_best,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.receivers import Receivers
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.report import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import (
    Access,
    Notifier,
    Stack,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.unrouted import (
    SETTING,
    find_route_fix,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Level
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from lab.reports import as_words

NAMES = ("notifications", "notifications_failed", "notification_requests", "notification_requests_failed")
HOOK, MAIL = 'integration="webhook"', 'integration="email"'
PAGER, BEAT = f'{HOOK},receiver_name="pager"', f'{HOOK},receiver_name="beat"'
DAY = 86400


def to(receiver, *matchers, **options):
    return {"receiver": receiver, "matchers": matchers, **options}


def configure(*routes, **sections):
    receivers = [{"name": name, "webhook_configs": [{}]} for name in ("pager", "beat", "chat")]
    receivers += [{"name": "null"}, {"name": "both", "webhook_configs": [{}], "email_configs": [{}]}]
    return {"route": to("null", group_by=["alertname"], routes=routes), "receivers": receivers, **sections}


def simulate(config, counts, alerts=(), loaded_at=1):
    lines = [f"alertmanager_{name}_total{{{key}}} {n}" for key in counts for name, n in zip(NAMES, counts[key])]
    lines.append(f"alertmanager_config_last_reload_success_timestamp_seconds {loaded_at}")
    counters = read_counters(lambda *_request: (200, "\n".join(lines)), "") if counts else None
    return Notifier("http://a", 0, "", 0, [], list(alerts), counters=counters, config=config)


@pytest.mark.parametrize(
    ("receiver", "instances", "health"),
    [
        ("pager", [{}], "UNTRIED"),
        ("pager", [{HOOK: (9, 0, 9, 0)}], "UNPROVEN"),
        ("pager", [{HOOK: (9, 0, 12, 3)}], "UNPROVEN"),
        ("pager", [{HOOK: (900, 0, 902, 3)}], "DOUBTFUL"),
        ("pager", [{HOOK: (1, 0, 0, 0)}], "DOUBTFUL"),
        ("pager", [{PAGER: (1, 0, 1, 0), BEAT: (9, 9, 9, 9)}], "PROVEN"),
        ("pager", [{PAGER: (1, 1, 1, 1), BEAT: (9, 0, 9, 0)}], "DOUBTFUL"),
        ("pager", [{PAGER: (0, 0, 0, 0)}, {PAGER: (1, 0, 1, 0)}], "PROVEN"),
        ("pager", [{PAGER: (0, 0, 0, 0)}, {PAGER: (1, 1, 1, 1)}], "DOUBTFUL"),
        ("both", [{HOOK: (1, 1, 1, 1), MAIL: (1, 0, 1, 0)}], "PROVEN"),
    ],
)
def test_counters_prove_only_their_own_receiver(receiver, instances, health):
    config = configure(to(receiver))
    stack = SimpleNamespace(notifiers=[simulate(config, counts) for counts in instances], identities={})
    assert Receivers(stack, DAY).judge(stack.notifiers[0], *route_alert(config, {})).health.name == health


@pytest.mark.parametrize(
    ("labels", "counts", "loaded_at", "health"),
    [
        pytest.param(PAGER, (1, 0, 1, 0), 1, "PROVEN", id="own counters"),
        pytest.param(PAGER, (2, 1, 2, 1), 1, "DOUBTFUL", id="a later failure"),
        pytest.param(PAGER, (0, 0, 0, 0), 2, "UNTRIED", id="a reload has erased that failure"),
        pytest.param(HOOK, (1, 0, 1, 0), 1, "PROVEN", id="shared counters"),
        pytest.param(HOOK, (1, 0, 1, 0), 2, "UNPROVEN", id="shared counters outlast a reload, but the proof ends"),
    ],
)
def test_a_receipt_ends_with_a_failure_or_a_reload(labels, counts, loaded_at, health):
    config = configure(to("pager"))
    receipt = build_receipt("pager", "webhook", 0, simulate(config, {labels: (1, 0, 1, 0)}).counters)
    matchers = [{"name": name, "value": value} for name, value in receipt.items()]
    notifier = simulate(config, {labels: counts}, loaded_at=loaded_at)
    notifier.expired_silences = [{"matchers": matchers, "startsAt": "2026-07-01T00:00:00Z"}]
    stack = SimpleNamespace(notifiers=[notifier], identities={})
    assert Receivers(stack, DAY).judge(notifier, *route_alert(config, {})).health.name == health


@pytest.mark.parametrize(("days", "health"), [(1, "DOUBTFUL"), (6, "UNPROVEN")])
def test_a_shared_failure_does_not_count_for_ever(days, health):
    config = configure(to("pager"))

    def query(text):
        failed = int(int(text.split()[-1][:-1]) < days * DAY)
        return simulate(config, {HOOK: (5, failed, 5, failed)}).counters.samples

    notifier = simulate(config, {HOOK: (9, 1, 9, 1)})
    stack = Mock(identities={(Mock(api=Mock(query=query)), Mock(job="a", instance="a")): notifier})
    assert Receivers(stack, 90 * DAY).judge(notifier, *route_alert(config, {})).health.name == health


@pytest.mark.parametrize(("has_alert", "failed", "expected"), [(True, 0, 1), (False, 0, 0), (True, 3, 0)])
def test_a_heartbeat_counts_only_if_it_arrives_and_is_not_refused(has_alert, failed, expected):
    labels = {"alertname": "Watchdog"}
    config = configure(to("beat", 'alertname="Watchdog"'))
    monitor = Mock(config={}, notifiers=[simulate(config, {HOOK: (3, failed, 3, failed)}, [labels] * has_alert)])
    monitor.rulebook.list_active.return_value = [(SimpleNamespace(name="Watchdog"), {"labels": labels})]
    assert len(delivery.Delivery(Mock(monitors=[monitor]), 0).list_heartbeat_receivers()) == expected


@pytest.mark.parametrize(
    ("receiver", "counts", "verdict"),
    [
        ("mail", {}, "notified"),
        ("both", {}, "paged"),
        ("both", {HOOK: (1, 1, 1, 1), MAIL: (1, 0, 1, 0)}, "notified"),
        ("MSTeams-critical", {}, "notified"),
        ("pager-and-slack", {}, "paged"),
    ],
)
def test_a_mail_is_no_page_and_hides_no_broken_pager(receiver, counts, verdict):
    config = configure(to(receiver))
    config["receivers"].append({"name": "mail", "email_configs": [{}]})
    config["receivers"] += [{"name": name, "webhook_configs": [{}]} for name in ("MSTeams-critical", "pager-and-slack")]
    notifier = simulate(config, counts)
    monitor = Mock(config={}, notifiers=[notifier], unread_notifiers=[], link_problems={notifier: ""})
    monitor.rulebook.list_active.return_value = []
    firing = Mock(monitor=monitor, labels={"alertname": "A"}, variations=[], delays={}, lasts=DAY, earliest=0)
    firing.has_unknown_offset = False
    stack = Mock(monitors=[monitor], notifiers=[notifier], identities={})
    assert choose_best(delivery.Delivery(stack, 0).follow(Mock(delays={}, deadline=120), [firing])).verdict == verdict


def test_the_work_grows_with_the_sum_of_the_alerts(monkeypatch):
    alerts = [{"alertname": "Disk", "instance": str(number)} for number in range(2000)]
    notifier = simulate(configure(to("pager")), {}, alerts)
    monitor = Mock(config={}, notifiers=[notifier], unread_notifiers=[], link_problems={notifier: ""})
    monitor.rulebook.list_active.return_value = []
    firing = {
        "monitor": monitor,
        "variations": [],
        "has_unknown_offset": False,
        "delays": {},
        "lasts": DAY,
        "is_scraped": True,
    }
    firings = [SimpleNamespace(**firing, labels={"alertname": str(n)}, earliest=n) for n in range(200)]
    monkeypatch.setattr(delivery, "route_alert", Mock(wraps=route_alert))
    stack = Mock(monitors=[monitor], notifiers=[notifier], identities={})
    outcomes = delivery.Delivery(stack, 0).follow(Mock(delays={}, deadline=120), firings)
    assert {outcome.verdict for outcome in outcomes} == {"paged"}
    assert delivery.route_alert.call_count < 3000


@pytest.mark.parametrize(("pods", "other", "unread"), [("a", None, 0), ("ab", None, 1), ("a", {"name": "x"}, 1)])
def test_only_the_address_of_a_deleted_pod_is_ignored(monkeypatch, pods, other, unread):
    stack = Stack(Access([]))
    spec = {"alerting": {"alertmanagers": [{}]}, "additionalAlertManagerConfigs": other}
    stack.pods = Mock(resource={"spec": spec}, alertmanagers=[Mock(address=address) for address in pods])
    monkeypatch.setattr(stack, "_add_notifier", Mock(side_effect=[Mock(), AlertingError("unreachable")]))
    monkeypatch.setattr(f"{Stack.__module__}.find_link_problem", Mock())
    monitor = Mock(resolve=str, link_problems={}, config_text="")
    monitor.api.list_alertmanagers.return_value = ["http://a", "http://b"]
    stack._find_notifiers(monitor, [])
    assert len(monitor.unread_notifiers) == unread


@pytest.mark.parametrize(
    "route",
    [
        to("pager", 'team=~"^(?:db|web)$"', 'env=~"prod-(eu|us)-.+"', 'owner!=""'),
        to("chat", 'team="x"', routes=[to("pager", 'priority="P1"', group_by=["team", "cluster"])]),
        to("pager", 'alertname="VaultSealed"', group_by=["alertname", "instance"]),
        to("pager", routes=[to("chat", 'severity=~"critical|warning"')]),
    ],
)
def test_a_test_alert_gets_its_own_group_at_the_receiver(route):
    config = configure(route)
    (found,) = route_alert(config, choose_alert(config, "pager", "MARK", [], []).labels)
    assert found.receiver == "pager"
    assert "MARK" in str(found.group)


@pytest.mark.parametrize(
    ("config", "reason"),
    [
        (configure(to("pager"), inhibit_rules=[{}]), "inhibit rule 1"),
        (configure(to("pager", 'team="x"'), inhibit_rules=[{"equal": ["team"]}]), "inhibit rule 1"),
        (configure(to("pager", 'team="x"', group_by=["team"])), "would join"),
        (configure(to("pager", 'alertname="Watchdog"')), "heartbeat"),
        (configure(to("beat") | {"continue": "true"}, to("pager")), "also notify beat"),
        (configure(to("pager", active_time_intervals=["no"]), time_intervals=[{"name": "no"}]), "time interval"),
        (configure(to("chat"), to("pager")), "no labels"),
    ],
)
def test_a_harmful_or_useless_test_alert_is_refused(config, reason):
    with pytest.raises(AlertingError, match=reason):
        choose_alert(config, "pager", "MARK", [{"alertname": "Real", "team": "x"}], ["beat"])


@pytest.mark.parametrize(
    ("routes", "setting"),
    [
        ([to("pager", 'severity="page"')], {"severity": {"critical": "page", "warning": "page"}}),
        ([to("chat", 'job="a"'), to("pager", 'team="x"')], {"team": {"critical": "x", "warning": "x"}}),
        (
            [to("chat", 'priority="P3"'), to("both", 'priority=~"P1|P2"')],
            {"priority": {"critical": "P1", "warning": "P3"}},
        ),
        ([to("chat", 'severity="warning"'), to("pager", 'severity="page"')], {"severity": {"critical": "page"}}),
    ],
)
def test_one_setting_routes_our_alerts(routes, setting):
    config = configure(*routes)
    labels = {"alertname": "VaultSealed", "severity": "critical"}
    assert SETTING not in find_route_fix(config, labels)
    fix = find_route_fix(config, {**labels, "component": "vault"})
    assert yaml.safe_load(fix.partition(SETTING)[2]) == setting


def report(*outcomes, **options):
    rows = [{"id": name, "verdict": "unknown", "is_found": False} for name in ("grafana_down", "scanner_stops")]
    for outcome in outcomes:
        case = {"subject": "a", "targets": list("abcde"), **outcome._asdict()}
        rows.append({"title": "Vault is down", "verdict": outcome.verdict, "cases": [case]})
    empty = dict.fromkeys(("skipped", "standing", "notes", "prometheus", "alertmanagers", "assessed_at"), "")
    return build_report({**empty, "rows": rows}, **options)


@pytest.mark.parametrize("ends_deployment", [False, True])
def test_a_deployment_does_not_end_with_its_own_command(ends_deployment):
    unseen = Outcome("nobody", "it is not scraped", "Scrape its /metrics, and run deploy_monitoring.")
    commands = [step.command for step in report(unseen, ends_deployment=ends_deployment).next_steps]
    assert any("deploy_monitoring" in command for command in commands) != ends_deployment


@pytest.mark.parametrize("is_proven", [False, True])
def test_a_page_shows_its_targets_and_its_receiver(is_proven):
    built = report(Outcome("paged", "soon", "", "Down", "pager", 9, "7 accepted.", is_proven))
    text = as_words(built)
    assert all(part in text for part in ("5 targets", "7 accepted", "grafana_down, scanner_stops"))
    assert (built.headline.level is Level.GOOD) == is_proven
    assert ("unproven" in built.rows[0].aside) == ("alert_delivery_receivers=pager" in text) != is_proven
    assert judge(built, "unknown").failure
    assert not judge(built, "nobody").failure


def test_an_assessment_that_found_nothing_is_not_good():
    assert report().headline.level is Level.DOUBTFUL

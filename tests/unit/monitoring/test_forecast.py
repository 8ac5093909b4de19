# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The decisions of the forecast for a drill. The servers are simulated."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.cut_off import (
    explain_cut_off,
    explain_silence,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.paging import PagingLabels
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.rulebook import (
    Rulebook,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Sample, Target
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring.settings import choose_forecast_host

CRITICAL, PAGE = {"severity": "critical"}, {"severity": "page"}
RECEIVERS = [
    {"name": "null"},
    {"name": "chat", "slack_configs": [{}]},
    {"name": "phone", "webhook_configs": [{}]},
    {"name": "duty", "pagerduty_configs": [{}]},
]
COUNTERS = ("errors_total", "sent_total", "latency_seconds_count")
ALERTMANAGER = "http://alertmanager:9093"


@pytest.mark.parametrize(
    ("default", "routes", "expected"),
    [
        ("chat", {}, CRITICAL),
        ("null", {}, {}),
        ("chat", {'severity="page"': "phone"}, PAGE),
        ("chat", {'severity="ticket"': "phone"}, CRITICAL),
        ("chat", {'severity=~"page|critical"': "phone"}, CRITICAL),
        ("chat", {'severity="page"': "phone", 'severity="critical"': "duty"}, CRITICAL),
        ("null", {'severity="ticket"': "chat"}, {"severity": "ticket"}),
        ("chat", {'team="db"': "duty"}, {**PAGE, "team": "db"}),
        ("null", {'site="east"': "chat"}, {**PAGE, "site": "east"}),
        ("null", {'severity="beat"': "duty"}, {}),
    ],
)
def test_paging_labels(default, routes, expected):
    rules = [
        {"name": "Slow", "query": "up", "labels": {"severity": "ticket"}},
        {"name": "Down", "query": "up", "labels": {**PAGE, "team": "db", "host": "{{ $labels.instance }}"}},
        {"name": "Watchdog", "query": "vector(1)", "labels": {"severity": "beat"}},
    ]
    children = [{"matchers": [matcher], "receiver": receiver} for matcher, receiver in routes.items()]
    notifier = Mock(config={"route": {"receiver": default, "routes": children}, "receivers": RECEIVERS})
    config = {"global": {"external_labels": {"site": "east"}}}
    monitor = Mock(notifiers=[notifier], rulebook=Rulebook([{"rules": rules}]), config=config)
    assert PagingLabels([monitor], "DR_DRILL_TEST").choose() == expected


@pytest.mark.parametrize(("pattern", "is_silenced"), [(".+", True), ("web", False)])
def test_a_silence_for_all_targets_is_a_problem(pattern, is_silenced):
    silence = {"id": "s1", "status": {"state": "active"}, "startsAt": "1970-01-01T00:00:00Z"}
    silence.update(endsAt="1970-01-02T00:00:00Z", matchers=[{"name": "job", "value": pattern, "isRegex": True}])
    rulebook = Rulebook([{"rules": [{"name": "Down", "query": "up == 0", "labels": PAGE}]}])
    targets = {job: Target(job, "host", job, "", 1) for job in ("web", "db")}
    monitor = Mock(notifiers=[Mock(silences=[silence])], rulebook=rulebook, config={}, targets=targets)
    assert ("Expire the silence s1" in explain_silence(monitor, 9000)) == is_silenced


def explain(links=(), unread=(), scraped=(), counts=(), earlier=()):
    """Return the problem of a server. Each link has the problem from here, and the problem after all evidence."""

    def query(expression):
        values = earlier if "offset" in expression else counts
        names = [f"prometheus_notifications_{name}" for name in COUNTERS]
        return [Sample({"__name__": name, "alertmanager": "a"}, value) for name, value in zip(names, values)]

    monitor = Mock(url="http://mon-1", started_at=0, notifiers=list(links), unread_urls=list(unread), resolve=str)
    monitor.link_problems = {link: link[0] for link in links}
    monitor.targets = {url: Target("a", url, "a", "", 1, url=f"{url}/metrics") for url in scraped}
    monitor.api.query = query
    stack = Mock(identities={(monitor, Target("self", "mon-1", "self", "", 1)): monitor})
    stack.check_link.return_value = "no response"
    return explain_cut_off(stack, Mock(get_link_problem=lambda _monitor, link: link[1]), monitor, 9000)


@pytest.mark.parametrize(
    ("state", "cause"),
    [
        ({}, "it has none"),
        ({"unread": [ALERTMANAGER]}, "no response"),
        ({"unread": [ALERTMANAGER], "counts": (0, 9, 9), "earlier": (0, 9, 9)}, "no response"),
        ({"links": [("", "no Watchdog")], "counts": (0, 9, 9)}, "no Watchdog"),
        ({"links": [("", "")], "counts": (3, 9, 3)}, "failed"),
        ({"links": [("", "")], "counts": (9, 9, 3)}, "failed"),
        ({"links": [("", "")], "counts": (5, 95, 95), "earlier": (0, 90, 90)}, "failed"),
    ],
)
def test_evidence_is_a_problem(state, cause):
    assert cause in explain(**state)


@pytest.mark.parametrize(
    "state",
    [
        {"links": [("", "")], "unread": [ALERTMANAGER]},
        {"links": [("", "")], "counts": (1, 9, 9)},
        {"links": [("no login", "no login")], "counts": (0, 9, 9)},
        {"unread": [ALERTMANAGER], "counts": (0, 9, 9)},
        {"unread": [ALERTMANAGER], "scraped": [ALERTMANAGER]},
    ],
)
def test_a_doubt_is_no_problem(state):
    assert explain(**state) == ""


@pytest.mark.parametrize(
    ("variables", "group", "host"),
    [
        ({}, [], ""),
        ({}, ["mon-1", "mon-2"], "mon-1"),
        ({"monitoring_hosts": []}, ["mon-1"], ""),
        ({"monitoring_kubernetes": "monitoring"}, ["mon-1"], "localhost"),
        ({"monitoring_prometheus": "mon-1:9090", "monitoring_rules_promtool": "/missing"}, [], "localhost"),
        ({"monitoring_prometheus": "mon-1:9090", "monitoring_rules_promtool": "/missing"}, ["mon-1"], "mon-1"),
    ],
)
def test_the_host_of_the_forecast(variables, group, host):
    task_vars = {"hostvars": {"localhost": variables}, "groups": {"prometheus": group}}
    assert choose_forecast_host(Templar(DataLoader(), {}), task_vars) == host

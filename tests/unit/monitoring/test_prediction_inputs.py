# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the readers of expressions, relabeling and time intervals. Their inputs have the form that the servers print."""

from __future__ import annotations

from datetime import datetime

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import (
    Route,
    parse_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.time_intervals import (
    find_wait,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.expressions import (
    find_inputs,
    move_clock,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.relabeling import relabel
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.matchers import (
    Matcher,
    format_selector,
)


@pytest.mark.parametrize(
    ("expression", "metrics", "history", "counts_targets"),
    [
        ('sum by (job, instance) (rate(a{x="b{c}[9h]"}[5m] offset 1h)) > bool 1e+09', {"a"}, 3900, False),
        ("count:up:sum / on (job) group_left (team) order_total", {"count:up:sum", "order_total"}, 0, False),
        ("avg_over_time(rate(a[5m])[1h:1m]) or last_over_time(b[1d])", {"a", "b"}, 3900, False),
        ("count without (instance) (a) < +Inf", {"a"}, 0, True),
        ('sum({"a.b","c.d"="e"})', {"a.b"}, 0, True),
    ],
)
def test_inputs(expression, metrics, history, counts_targets):
    inputs = find_inputs(expression)
    assert {selector[0].value for selector in inputs.selectors} == metrics
    assert (inputs.history, inputs.counts_targets) == (history, counts_targets)


def test_the_clock_moves_only_outside_of_strings():
    moved = move_clock('time() - max(timestamp(abs(a{b="time()"}))) > hour() + hour(c)', 7)
    assert moved == '(time() + 7) - max((timestamp(abs(a{b="time()"})) + 7)) > hour(vector(time() + 7)) + hour(c)'


def test_a_label_cannot_end_its_selector():
    selector = (Matcher("job", "=", '"} or up{a="\\\n'),)
    assert find_inputs(format_selector(selector)).selectors == {selector}


def test_a_pattern_that_python_would_misread_is_refused():
    with pytest.raises(AlertingError, match="POSIX"):
        Matcher("job", "=~", "[[:alpha:]]+").accepts({"job": "vault"})


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ({"action": "labeldrop", "regex": "repl.*"}, {"env": "prod"}),
        ({"action": "drop", "source_labels": ["env", "replica"], "separator": ";", "regex": "prod;a1"}, None),
        ({"action": "keep", "source_labels": ["env"], "regex": "pro"}, None),
        ({"action": "replace", "target_label": "replica"}, {"env": "prod"}),
        (
            {
                "action": "replace",
                "source_labels": ["replica"],
                "regex": r"(.)\d",
                "target_label": "replica",
                "replacement": "${1}x",
            },
            {"env": "prod", "replica": "ax"},
        ),
    ],
)
def test_relabeling(step, expected):
    config = {
        "global": {"external_labels": {"env": "any", "replica": "a1"}},
        "alerting": {"alert_relabel_configs": [step]},
    }
    assert relabel(config, {"env": "prod"}) == expected


@pytest.mark.parametrize(
    ("regex", "action", "alert", "expected"),
    [
        ("null", "drop", {"env": "prod"}, None),
        ("null", "drop", {"team": "null"}, {"team": "null"}),
        ("null", "replace", {}, {"team": "ops"}),
        ('""', "drop", {"env": "prod"}, None),
        ('"null"', "drop", {"env": "prod"}, {"env": "prod"}),
        ('"null"', "drop", {"team": "null"}, None),
    ],
)
def test_prometheus_prints_an_empty_regex_as_null(regex, action, alert, expected):
    printed = f"""\
alerting:
  alert_relabel_configs:
  - source_labels: [team]
    separator: ;
    regex: {regex}
    target_label: team
    replacement: ops
    action: {action}
"""
    assert relabel(parse_config(printed), alert) == expected


@pytest.mark.parametrize(
    ("interval", "hours"),
    [
        ({"weekdays": ["monday:friday"]}, 0),
        ({"weekdays": ["saturday", "sunday"]}, 36),
        ({"days_of_month": ["-2:-1"], "months": ["2"]}, 36),
        ({"times": [{"start_time": "13:00", "end_time": "15:00"}], "location": "Europe/Berlin"}, 2),
        ({"years": ["2027:2028"]}, None),
    ],
)
def test_a_muted_route_waits(interval, hours):
    saturday_noon = datetime.fromisoformat("2027-02-27T12:00:00+00:00").timestamp()
    config = {"mute_time_intervals": [{"name": "quiet", "time_intervals": [interval]}]}
    seconds = find_wait(config, Route("pager", ["webhook"], 30, 300, 3600, (), ["quiet"], []), saturday_noon)
    assert seconds == (hours and hours * 3600)

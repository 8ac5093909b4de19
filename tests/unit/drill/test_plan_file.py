# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how drill.yml is written, and how its plan joins the operator's variables."""

from __future__ import annotations

from dataclasses import asdict, replace
from datetime import datetime, timezone
from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.file import format_plan, write_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.values import apply_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from unit.drill.samples import CONFIRMED, NOW, settings
from unit.drill.surveys import ALERTMANAGER, LOKI, answers

__all__ = ["answers"]

PARTS = ["logs", "certificates", "alerting", "host_detection", "monitoring"]
CRITICAL = {"severity": "critical"}
DEFAULTS = {
    **{f"{part}_fault": {} for part in PARTS if part != "alerting"},
    **{name: [] for name in ("alertmanagers", "logs_hosts", "certificates_endpoints")},
    **dict.fromkeys(("environment", "certificates_ca_cert", "host_detection_host"), ""),
    "abort_labels": CRITICAL,
    "alerting_labels": CRITICAL,
}
"""The values of the role for an operator who types only the window, the confirmation, the renewal and the receiver."""
HOST_TEXTS = ["{{ 6 * 7 }}", "a\ndr_drill_confirm: lab", "a\u2028dr_drill_confirm: lab", "a\r\x85: [#", "{% x %}" * 30]


class Unsafe(str):
    """Text that Ansible does not take for a template."""

    __slots__ = ()


class Loader(yaml.SafeLoader):
    """Read the tag !unsafe."""


Loader.add_constructor("!unsafe", lambda loader, node: Unsafe(loader.construct_scalar(node)))


def load(text):
    return Loader(text).get_single_data()


def read(plan, hostvars=None, **changes):
    """The input layer has made the searches from the plan, if that has the logs part."""
    own = settings(**{**DEFAULTS, "certificates_renew": {"command": ["renew"]}, **changes})
    return apply_plan(replace(own, plan=plan, hostvars={**own.hostvars, "web-1": {}, "web-2": {}, **(hostvars or {})}))


def read_found(answers, plan=None, **changes):
    draft = answers.draft()
    return read(plan or draft.plan, estate=asdict(draft.estate), **changes)


def list_scope(given):
    return check(given, datetime.fromtimestamp(NOW, timezone.utc), CONFIRMED)["scope"]


def test_the_file_loads_to_the_plan(answers):
    draft = answers.draft()
    path = write_plan(answers.directory, draft, answers.ca_files)
    assert load(path.read_text()) == {"dr_drill_plan": draft.plan}
    assert Path(draft.plan["certificates"]["ca_cert"]).read_text() == answers.root


def test_the_same_estate_gives_the_same_file(answers):
    paths = [write_plan(answers.directory, answers.draft(), answers.ca_files) for _run in range(2)]
    assert paths == [answers.directory / "drill.yml"] * 2


def test_the_reviewed_file_is_never_replaced(answers):
    reviewed = answers.directory / "drill.yml"
    reviewed.write_text("# Reviewed.\n")
    draft = answers.draft()
    path = write_plan(answers.directory, draft, answers.ca_files)
    assert (reviewed.read_text(), path) == ("# Reviewed.\n", answers.directory / "drill.found.yml")
    assert load(path.read_text()) == {"dr_drill_plan": draft.plan}


@pytest.mark.parametrize("text", HOST_TEXTS)
def test_the_text_of_a_host_stays_text(answers, text):
    for answer in answers.web:
        answer["pipeline"]["backends"]["primary"]["tenant"] = text
        answer["peers"] = {LOKI: {"programs": [text]}}
    answers.forecast.update(gap=text, paging_labels={text: "long" * 30})
    draft = answers.draft()
    loaded = load(format_plan(draft))
    assert loaded == {"dr_drill_plan": draft.plan}
    tenant = loaded["dr_drill_plan"]["logs"]["backends"]["primary"]["tenant"]
    assert isinstance(tenant, Unsafe) == ("{" in text)


def test_the_plan_and_four_values_are_enough_for_every_part(answers):
    assert list_scope(read_found(answers)) == ["vault", *PARTS]


@pytest.mark.parametrize("part", ["certificates", "alerting", "host_detection", "monitoring"])
def test_a_deleted_part_does_not_run(answers, part):
    plan = answers.draft().plan
    del plan[part]
    renew = {} if part == "certificates" else {"command": ["renew"]}
    scope = list_scope(read_found(answers, plan, certificates_renew=renew))
    assert set(scope) == {"vault", *PARTS} - {part}


def test_a_deleted_logs_part_does_not_run(answers):
    plan = answers.draft().plan
    del plan["logs"]
    assert "logs" not in list_scope(read_found(answers, plan, logs_primary={}, logs_secondary={}))


def test_a_renewal_does_not_bring_back_the_deleted_certificates_part(answers):
    plan = answers.draft().plan
    del plan["certificates"]
    assert "certificates" not in list_scope(read_found(answers, plan))


def test_a_planned_part_waits_for_the_value_that_only_the_operator_knows(answers):
    given = read_found(answers, certificates_renew={})
    assert "certificates" not in given.scope
    assert given.not_drilled["certificates"] == ["dr_drill_certificates_renew"]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("environment", "staging"),
        ("alertmanagers", ["https://am"]),
        ("abort_labels", {"team": "sre"}),
        ("logs_hosts", ["db-1"]),
        ("logs_fault", {"host": "loki", "systemd_unit": "loki.service"}),
        ("certificates_endpoints", [{"host": "db-1"}]),
        ("certificates_ca_cert", "/etc/root.pem"),
        ("alerting_labels", {"team": "sre"}),
        ("monitoring_labels", {"alertname": "Down"}),
    ],
)
def test_a_released_variable_wins(answers, name, value):
    assert getattr(read(answers.draft().plan, **{name: value}), name) == value


def test_the_default_of_a_variable_wins_only_if_the_operator_has_set_it(answers):
    plan = answers.draft().plan
    assert read(plan).abort_labels == {"severity": "page"}
    assert read(plan, {"localhost": {"dr_drill_abort_labels": CRITICAL}}).abort_labels == CRITICAL


def test_the_released_detection_host_replaces_the_hosts_of_the_plan(answers):
    assert read(answers.draft().plan, host_detection_host="db-1").list_hosts("host_detection") == ["db-1"]


def test_the_password_of_the_operator_joins_the_login_of_the_plan():
    plan = {"format": 1, "alertmanagers": [ALERTMANAGER], "alertmanager_options": {"url_username": "drill"}}
    given = read(plan, alertmanager_options={"url_password": "secret"})
    assert given.alertmanager_login == {"url_username": "drill", "url_password": "secret"}


def test_a_planned_host_must_be_in_the_inventory(answers):
    plan = answers.draft().plan
    plan["logs"]["hosts"].append("web-9")
    with pytest.raises(DrillError, match="web-9"):
        list_scope(read_found(answers, plan))


def test_a_key_without_a_value_counts_as_deleted(answers):
    plan = answers.draft().plan
    plan["alertmanager_options"] = None
    plan["host_detection"]["fault"] = None
    plan["monitoring"]["labels"] = None
    plan["alerting"] = None
    given = read_found(answers, plan)
    assert given.list_fault_hosts("host_detection") == []
    assert set(list_scope(given)) == {"vault", *PARTS} - {"alerting"}


@pytest.mark.parametrize(
    ("plan", "named"),
    [
        ("drill.yml", "format"),
        ({"logs": {}}, "format"),
        ({"format": 2, "backups": {}}, "format is 2"),
        ({"format": 1, "confirm": "lab"}, "confirm"),
        ({"format": 1, "certificates": {"renew": {"command": ["renew"]}}}, "certificates.renew"),
        ({"format": 1, "logs": {"hosts": "web-1"}}, "logs.hosts"),
        ({"format": 1, "logs": ["web-1"]}, "logs"),
    ],
)
def test_an_invalid_plan_is_refused(plan, named):
    with pytest.raises(DrillError, match=named):
        read(plan)


def test_the_plan_of_a_release_opens_whole():
    """`write_plan` of 7d3df535 wrote the sample for the fixture `answers`. Its directory was replaced."""
    plan = load((Path(__file__).parents[2] / "released/7d3df535/drill.yml.txt").read_text())["dr_drill_plan"]
    given = read(plan)
    values = {f"{part}_{name}": value for part in PARTS for name, value in plan[part].items()}
    # The lookup _log_backends reads the backends.
    del values["logs_backends"]
    values.update({name: plan[name] for name in ("environment", "alertmanagers", "abort_labels")})
    assert ({name: getattr(given, name) for name in values}, given.planned_parts) == (values, PARTS)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Grafana dashboard links every alert, respects the cluster, and uses only metrics that exist.

tests/integration/test_dashboard_schema.py checks the schema and the queries.
"""

from __future__ import annotations

import json
import re
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
import yaml

ROLES = Path(__file__).resolve().parents[3] / "roles"
DASHBOARD = json.loads((ROLES / "monitoring_rules" / "files" / "security-infrastructure.json").read_text())
PANELS: list[dict[str, Any]] = DASHBOARD["panels"]
DATA_PANELS = [panel for panel in PANELS if panel["type"] != "row"]
EXPRESSIONS = [target["expr"] for panel in DATA_PANELS for target in panel["targets"]]
RULES = "".join(path.read_text() for path in sorted(ROLES.glob("*/files/*.rules.yml")))
ANNOTATIONS: list[dict[str, Any]] = DASHBOARD["annotations"]["list"]


def list_metrics(expression: str) -> set[str]:
    bare_expression = re.sub(r"\{[^}]*\}|\[[^]]*\]|\b(by|on) \([^)]*\)|\w+\(", " ", expression)
    return set(re.findall(r"\b[a-z]\w*_\w+|\bup\b|\bALERTS\b", bare_expression))


def test_each_alert_links_to_its_runbook() -> None:
    (table,) = [panel for panel in PANELS if panel["type"] == "table"]
    (column,) = table["fieldConfig"]["overrides"]
    properties = {item["id"]: item["value"][0] for item in column["properties"]}
    links = {
        name: properties["links"]["url"].replace("${__value.text}", page["text"])
        for name, page in properties["mappings"]["options"].items()
    }
    files = [yaml.load(path.read_text(), yaml.CSafeLoader) for path in ROLES.glob("*/files/*.rules.yml")]
    rules = [rule for file in files for group in file["groups"] for rule in group["rules"] if "alert" in rule]
    runbooks = {rule["alert"]: rule["annotations"]["runbook_url"] for rule in rules}
    assert links == runbooks, 'security-infrastructure.json needs one line for each alert: "Name": {"text": "runbook"}'


def test_each_query_uses_the_selected_data_source_and_cluster() -> None:
    for query in [*ANNOTATIONS, *(target for panel in DATA_PANELS for target in panel["targets"])]:
        assert query["datasource"] == {"type": "prometheus", "uid": "${datasource}"}
        assert not list_metrics(re.sub(r'\w+\{[^}]*cluster=~"\$cluster\|"\}', "", query["expr"])), query["expr"]


def test_annotations_use_documented_metrics() -> None:
    assert [annotation["name"] for annotation in ANNOTATIONS] == ["Backups", "Recoveries", "Drills"]
    for annotation in ANNOTATIONS:
        (metric,) = list_metrics(annotation["expr"])
        assert f"`{metric}`" in (ROLES.parent / "docs/reference/metrics.md").read_text()


def test_ids_are_unique() -> None:
    ids = [panel["id"] for panel in PANELS]
    assert sorted(ids) == sorted(set(ids))
    for panel in DATA_PANELS:
        names = [target["refId"] for target in panel["targets"]]
        assert sorted(names) == sorted(set(names)), panel["title"]


def test_panels_do_not_overlap_and_fit_the_grid() -> None:
    for panel in PANELS:
        assert panel["gridPos"]["x"] + panel["gridPos"]["w"] <= 24, panel["title"]
    for first, second in combinations(PANELS, 2):
        a, b = first["gridPos"], second["gridPos"]
        side_by_side = a["x"] + a["w"] <= b["x"] or b["x"] + b["w"] <= a["x"]
        stacked = a["y"] + a["h"] <= b["y"] or b["y"] + b["h"] <= a["y"]
        assert side_by_side or stacked, (first["title"], second["title"])


def test_each_variable_exists_and_is_used() -> None:
    names = {variable["name"] for variable in DASHBOARD["templating"]["list"]}
    assert set(re.findall(r"\$\{?(\w+)", json.dumps(DASHBOARD))) - {"__all", "__value"} == names


@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_each_metric_is_used_by_an_alert(expression: str) -> None:
    metrics = list_metrics(expression)
    assert metrics
    assert all(re.search(rf"\b{metric}\b", RULES) for metric in metrics), metrics

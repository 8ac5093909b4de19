# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Grafana dashboard is valid, its panels do not overlap, and it uses only metrics that exist."""

from __future__ import annotations

import json
import re
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

ROLES = Path(__file__).resolve().parents[3] / "roles"
DASHBOARD = json.loads((ROLES / "monitoring_rules" / "files" / "security-infrastructure.json").read_text())
PANELS: list[dict[str, Any]] = DASHBOARD["panels"]
DATA_PANELS = [panel for panel in PANELS if panel["type"] != "row"]
EXPRESSIONS = [target["expr"] for panel in DATA_PANELS for target in panel["targets"]]
RULES = "".join(path.read_text() for path in sorted(ROLES.glob("*/files/*.rules.yml")))

DATA_SOURCE = {"const": {"type": "prometheus", "uid": "${datasource}"}}
COUNT = {"type": "integer", "minimum": 0}
TEXT = {"type": "string", "minLength": 1}
# Source: Grafana's documentation, "JSON model". This schema rejects unknown keys, although Grafana ignores them.
SCHEMA = {
    "type": "object",
    "additionalProperties": False,
    "required": ["uid", "title", "schemaVersion", "version", "panels", "templating", "time"],
    "properties": {
        "uid": {"type": "string", "pattern": "^[A-Za-z0-9_-]{1,40}$"},
        "title": TEXT,
        "description": TEXT,
        "tags": {"type": "array", "items": TEXT, "uniqueItems": True},
        "schemaVersion": {"type": "integer", "minimum": 36},
        "version": COUNT,
        "editable": {"type": "boolean"},
        "graphTooltip": {"enum": [0, 1, 2]},
        "refresh": {"type": "string", "pattern": "^[0-9]+[smh]$"},
        "timezone": {"enum": ["browser", "utc", ""]},
        "time": {"type": "object", "required": ["from", "to"]},
        "annotations": {"type": "object", "required": ["list"]},
        "links": {"type": "array"},
        "templating": {
            "type": "object",
            "required": ["list"],
            "properties": {
                "list": {
                    "type": "array",
                    "items": {
                        "type": "object",
                        "required": ["name", "type", "query"],
                        "properties": {"name": TEXT, "type": {"enum": ["datasource", "query"]}},
                    },
                }
            },
        },
        "panels": {"type": "array", "minItems": 1, "items": {"$ref": "#/$defs/panel"}},
    },
    "$defs": {
        "panel": {
            "type": "object",
            "additionalProperties": False,
            "required": ["id", "type", "title", "gridPos"],
            "properties": {
                "id": {"type": "integer", "minimum": 1},
                "type": {"enum": ["row", "stat", "timeseries"]},
                "title": TEXT,
                "description": {"type": "string"},
                "collapsed": {"type": "boolean"},
                "panels": {"type": "array", "maxItems": 0},
                "gridPos": {
                    "type": "object",
                    "additionalProperties": False,
                    "required": ["h", "w", "x", "y"],
                    "properties": {
                        "h": COUNT,
                        "w": {"type": "integer", "minimum": 1, "maximum": 24},
                        "x": COUNT,
                        "y": COUNT,
                    },
                },
                "datasource": DATA_SOURCE,
                "options": {"type": "object"},
                "fieldConfig": {
                    "type": "object",
                    "required": ["defaults", "overrides"],
                    "properties": {
                        "defaults": {"type": "object", "required": ["unit"]},
                        "overrides": {"type": "array"},
                    },
                },
                "targets": {
                    "type": "array",
                    "minItems": 1,
                    "items": {
                        "type": "object",
                        "additionalProperties": False,
                        "required": ["refId", "expr", "datasource"],
                        "properties": {
                            "refId": {"type": "string", "pattern": "^[A-Z]$"},
                            "expr": TEXT,
                            "legendFormat": {"type": "string"},
                            "datasource": DATA_SOURCE,
                            "instant": {"type": "boolean"},
                            "range": {"type": "boolean"},
                        },
                    },
                },
            },
            "if": {"properties": {"type": {"const": "row"}}},
            "else": {"required": ["datasource", "fieldConfig", "options", "targets"]},
        }
    },
}


def find_schema_errors(dashboard: Any) -> list[str]:
    Draft202012Validator.check_schema(SCHEMA)
    return [error.message for error in Draft202012Validator(SCHEMA).iter_errors(dashboard)]


def test_the_dashboard_matches_the_schema() -> None:
    assert find_schema_errors(DASHBOARD) == []


@pytest.mark.parametrize("key", ["title", "gridPos", "targets", "datasource"])
def test_the_schema_refuses_a_panel_without_a_required_key(key: str) -> None:
    invalid_panel = {name: value for name, value in DATA_PANELS[0].items() if name != key}
    assert find_schema_errors({**DASHBOARD, "panels": [invalid_panel]})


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
    assert set(re.findall(r"\$\{?(\w+)", json.dumps(DASHBOARD))) == names


@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_each_metric_is_used_by_an_alert(expression: str) -> None:
    bare_expression = re.sub(r"\{[^}]*\}|\[[^]]*\]|\b(by|on) \([^)]*\)", "", expression)
    metrics = set(re.findall(r"\b[a-z]\w*_\w+|\bup\b|\bALERTS\b", bare_expression)) - {"ALERTS"}
    assert all(re.search(rf"\b{metric}\b", RULES) for metric in metrics), metrics
    assert metrics or "ALERTS" in bare_expression

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rendered rules stay as rendered_rules.json has recorded them. A new alert needs no entry there.

An entry has three digests: for hosts, for pods, and for both. If you change a rule, copy its entry from the failure.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections import defaultdict
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import origin
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rules import components
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.alerts import PodRules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.record import Record
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.workloads import Workload
from lab.situations import read_rules
from tools import declared_alerts

RECORDED = json.loads(Path(__file__).with_name("rendered_rules.json").read_text())
RULES = read_rules()
SOURCE = {"groups": [{"name": "all", "rules": RULES}]}
PLAN = {
    "jobs": {"node": ["a", "b.c"]},
    "instances": {"prometheus": ["p:9090"], "fluent-bit": ["f.example:2020"]},
    "intervals": {"prometheus": 90, "fluent-bit": 60, "loki": 31, "node": 120},
    "shortest_interval": 65,
    "unfit": {},
    "routes": [],
    "external_labels": {},
}


def digest(value):
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:8]


def override_every_threshold():
    overrides = defaultdict(dict)
    for rule in RULES:
        if number := re.search(r"[ (]\([0-9][0-9. *]*\)", rule["expr"]):
            change = {"threshold": "7h" if "*" in number[0] else 0.75, "for": "3m"}
            is_alone = sum(one.get("alert") == rule["alert"] for one in RULES) == 1
            overrides[rule["alert"]] |= change if is_alone else {rule["labels"]["severity"]: change}
    return dict(overrides)


def iter_pod_sources(**hosts):
    for namespaces, job, has_state in (("vw", "j", True), ("v", "", True), ("v", "j", False), ("", "", False)):
        vaults = [Workload("vault", one, "s", ["s-0", "s-1"], job=job, has_state=has_state) for one in namespaces]
        backups = [Workload("vault_snapshot", one, "b", max_age=ord(one), has_state=has_state) for one in namespaces]
        rules = PodRules(Record("a", vaults + backups, containers={"prometheus": ["p"]}, **hosts), "m")
        rules.expect_pod("m", "prometheus-0", "prometheus")
        rules.expect_daemons("node", {"namespace": "m", "daemonset": "node"})
        yield rules.source


def digest_rules():
    variants = (
        {},
        {"overrides": override_every_threshold()},
        {"_plan": PLAN},
        {"jobs": {"vault": ["v.a", "v-b"], "loki": "l"}, "labels": {"a": "b"}, "expected_targets": {"vault": 3}},
    )
    estates = [SOURCE], iter_pod_sources(), iter_pod_sources(components=["vault_snapshot"], jobs={"vault": ["h"]})
    forms = defaultdict(lambda: ([], [], []))
    for number, sources in enumerate(estates):
        files = [monitoring_rules(one, components(SOURCE), "a", **options) for one in sources for options in variants]
        for rule in (rule for file in files for group in file["groups"] for rule in group["rules"]):
            forms[rule.get("alert") or rule["record"]][number].append(rule)
    return {name: " ".join(map(digest, rules)) for name, rules in sorted(forms.items())}


def test_the_generated_files_are_current():
    outdated = [path.name for path, text in declared_alerts.generate().items() if path.read_text() != text]
    assert not outdated, "run `make format`"


def test_each_variable_and_each_threshold_is_declared():
    for rule in declared_alerts.DECLARED:
        assert ("$threshold" in rule["expr"]) == (
            rule.get("threshold", {}).get("type") in ("number", "ratio", "duration")
        )
    rendered = monitoring_rules(next(iter_pod_sources()), components(SOURCE), "a")
    assert not [rule for group in rendered["groups"] for rule in group["rules"] if re.search(r"\$[a-z]", rule["expr"])]


def test_the_rules_are_as_recorded():
    digests = digest_rules()
    assert {name: digests.get(name) for name in RECORDED["rules"]} == RECORDED["rules"]


def test_the_matchers_of_the_routes_are_as_recorded():
    text = str((origin.COLLECTION_ALERTS, origin.OTHER_ALERTS))
    for name in {rule["alert"] for rule in RULES if "alert" in rule} - set(RECORDED["rules"]):
        text = re.sub(rf"\|{name}\b", "", text)
    assert digest(text) == RECORDED["matchers"]

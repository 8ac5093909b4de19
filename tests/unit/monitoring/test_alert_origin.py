# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The matchers that recognize the collection's alerts."""

from __future__ import annotations

import json

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import find_routes
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.origin import COLLECTION_ALERTS
from tools.checkout import ROOT

FILES = [yaml.safe_load(path.read_text()) for path in ROOT.glob("roles/*/files/*.rules.yml")]
RULES = [rule for file in FILES for group in file["groups"] for rule in group["rules"]]
ALERTS = {rule["alert"]: rule["labels"] for rule in RULES if "alert" in rule}


def test_the_routes_recognize_every_alert():
    routes = [{"matchers": matchers, "receiver": "ours"} for matchers in COLLECTION_ALERTS]
    config = json.dumps({"route": {"receiver": "b", "routes": routes}, "receivers": [{"name": "ours"}, {"name": "b"}]})
    for name, labels in ALERTS.items():
        assert find_routes(config, {**labels, "alertname": name})[0].receiver == "ours", name

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which nodes of the inventory count as scraped. Prometheus and the name resolution are simulated."""

from collections import defaultdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import unscraped
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.discovery import Systems
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Monitor
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Target

NODE = unscraped.VaultNode("new", ["new", "192.0.2.1"], 8200)
PROBE = "http://{}:9115/probe?target=https://{}:8200/v1/sys/health"


@pytest.mark.parametrize(
    ("instance", "url", "kinds", "is_scraped"),
    [
        ("192.0.2.1:8200", "https://192.0.2.1:8200/v1/sys/metrics", [], True),
        ("NEW.example.com:9102", "http://NEW.example.com:9102/v1/sys/metrics", ["vault"], True),
        ("first", "https://alias.test:8200/v1/sys/metrics", ["vault"], True),
        ("new:8200", "", ["vault"], True),
        ("first", PROBE.format("mon", "new"), ["probe", "vault-health"], True),
        ("first", PROBE.format("new", "old"), ["probe", "vault-health"], False),
        ("new:9100", "http://new:9100/metrics", ["node"], False),
        ("192.0.2.11:8200", "https://192.0.2.11:8200/v1/sys/metrics", ["vault"], False),
    ],
)
def test_a_node_needs_a_target_for_its_server(monkeypatch, instance, url, kinds, is_scraped):
    monkeypatch.setattr(unscraped, "resolve_name", lambda name: [{"alias.test": "192.0.2.1"}.get(name, name)])
    key = ("job", instance)
    targets = {key: Target(*key, "job", "", 1, url)} if url else {}
    systems = Systems(defaultdict(set, {kind: {key} for kind in kinds}))
    stack = type("Stack", (), {"monitors": [Monitor("http://mon:9090", 0, "", None, None, systems, targets, {})]})
    assert unscraped.list_unscraped(stack, [NODE]) == ([] if is_scraped else ["new"])

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The answers of a healthy estate to the search, and the draft of its plan."""

from __future__ import annotations

import time
from dataclasses import asdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan import hosts, proposal
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.draft import Controller, make_draft
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.hosts import Survey
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.proposal import CaFiles
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.renewals.renewal import CRON, Renewal
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import File, Found, Listener
from lab.pki import Authority
from unit.drill.samples import settings

LOKI, CA, VAULT, ALERTMANAGER = "loki-1:3100", "ca:9000", "vault-1:8200", "http://mon-1:9093"
UNSET = {"alertmanagers": [], "logs_primary": {}, "logs_secondary": {}, "certificates_endpoints": []}


class Answers:
    """The hosts web-1 and web-2 have every part. mon-1 and mon-2 run Prometheus.

    Attributes:
        hosts: the answer of each host.
        options: the other fields of `Survey`.
        controller: the fields of `Controller` that a test replaces.
    """

    def __init__(self, directory):
        self.directory = directory
        self.ca_files = CaFiles(directory)
        self.authority = Authority(directory / "authority")
        self.root = self.authority.ca_file.read_text()
        self.hosts = {"mon-1": {"has_nft": True}, "mon-2": {"has_nft": True}}
        self.options = {"vault_addresses": [VAULT], "forecast": _make_forecast(), "forecast_host": "mon-1"}
        self.controller = {}
        self.web = [self.add_web_host(name) for name in ("web-1", "web-2")]

    @property
    def forecast(self):
        return self.options["forecast"]

    def add_web_host(self, name):
        leaf = self.authority.issue(name, [name])[0].read_text()
        files = [File("/etc/web.pem", [leaf], services=["nginx.service"]), File("/etc/root.pem", [self.root])]
        found = Found(files, [Listener("127.0.0.1", 443, chain=[leaf])])
        backends = {
            "primary": {"type": "loki", "host": "loki-1", "port": 3100, "tls": True, "ca_pem": self.root},
            "secondary": {"type": "loki", "host": "loki-2", "port": 3100, "tls": False, "ca_pem": ""},
        }
        self.hosts[name] = {
            "has_nft": True,
            "pipeline": {"backends": backends, "uses_proxy": False},
            "scanner": {"problems": [], "has_webhook": True, "log_store": LOKI, "max_pause": 70},
            "certificates": found.to_dict(),
            "renewals": [asdict(Renewal("/etc/cron.d/renew", CRON, ["/etc/web.pem"], [CA]))],
            "peers": {},
        }
        return self.hosts[name]

    def draft(self, **changes):
        survey = Survey(**self.options)
        for name, answer in self.hosts.items():
            survey.add(name, name, answer)
        controller = Controller(
            self.ca_files, (), lambda _mounts: (), lambda _endpoint, _pem: True, lambda _plan: "", time.time()
        )
        return make_draft(survey, settings(**{**UNSET, **changes}), controller._replace(**self.controller), "lab")


def _make_forecast():
    watch = {"watcher": "http://mon-2:9090", "address": "mon-1:9090", "alert": "InstanceDown", "expected_alerts": []}
    return {
        "alertmanagers": ["http://localhost:9093"],
        "monitors": [{"url": f"http://{name}:9090", "problem": ""} for name in ("mon-1", "mon-2")],
        "watches": [watch],
        "paging_labels": {"severity": "page"},
        "rule_labels": [{"severity": "page", "team": "db"}],
        "blocked_log_alerts": [],
        "username": "",
        "ca_pem": "",
        "gap": "",
    }


@pytest.fixture
def answers(tmp_path, monkeypatch):
    """Return the answers. The controller resolves no name, so no query leaves the machine."""
    for module in (hosts, proposal):
        monkeypatch.setattr(module, "resolve_name", lambda _name: [])
    return Answers(tmp_path)

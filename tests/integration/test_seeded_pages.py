# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine scrapes, rules and receivers, cause Vault's failures, and judge each verdict by the receiver's list.

Each setup has its own real Prometheus and Alertmanager. PAGES_SEED draws other setups beside the fixed ones.
"""

from __future__ import annotations

import json
import os
import random
import sys
import time
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

import pytest
import requests
from lab.alertmanager import Alertmanager
from lab.debian import debian_program
from lab.playbook import Playbook
from lab.processes import Server, free_port, wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.scraped_vault import SCRAPES, ScrapedVault
from lab.watched import build_our_rules, find_promtool, write_rules

pytestmark = pytest.mark.both_products

DRAWN = 9
OBJECTIVE = 120
RETENTIONS = ("30s", "24h")
FAILURES = {"seal": "vault_sealed", "restart": "vault_sealed", "stop": "vault_down"}
OTHER_ROWS = (
    "prometheus_down,alertmanager_down,grafana_down,target_vanishes,backups_stop,log_backend_down,shipper_stops,"
    "scanner_stops,certificate_not_renewed"
)
METRIC_RULES = {
    "up": ("up == 0", "30s"),
    "zero": ("vault_core_unsealed == 0 unless on (instance) vault_core_unsealed == 1", "1m"),
    "named zero": ('vault_core_unsealed{cluster!=""} == 0', "0s"),
    "absent": ("absent(vault_core_unsealed)", "30s"),
    "not one": ("up unless on (instance) vault_core_unsealed == 1", "30s"),
    "fewer": ("count(max by (instance) (vault_core_unsealed) == 1) == 2", "30s"),
}
PROBE_RULES = {"probe": ("probe_success == 0", "30s"), "status": ("probe_http_status_code == 503", "30s")}
OUR_ALERTS = ("VaultDown", "VaultSealed", "MonitoringTargetVanished")
RECEIVERS = ("working", "working", "working", "unused", "refusing", "refusing beside a heartbeat")


class Setup(NamedTuple):
    retention: str
    scrape: str
    rule: str
    receiver: str = "working"


WITH_A_PAST = Setup("24h", "catalog", "ours")
ALWAYS_PAGED = (
    Setup("30s", "open", "ours"),
    Setup("24h", "token", "ours"),
    Setup("30s", "token", "up"),
)
FIXED = (
    Setup("30s", "open", "zero"),
    Setup("24h", "open", "named zero"),
    Setup("24h", "needless token", "up"),
    Setup("24h", "probed balancer", "probe"),
    Setup("24h", "catalog", "up"),
    Setup("30s", "open", "not one", "refusing beside a heartbeat"),
    WITH_A_PAST,
    *ALWAYS_PAGED,
)


def draw(chance):
    scrape = chance.choice(SCRAPES)
    rules = [*PROBE_RULES, "up"] if "probe" in scrape else [*METRIC_RULES]
    return Setup(chance.choice(RETENTIONS), scrape, chance.choice(rules), chance.choice(RECEIVERS))


class Team:
    """The monitoring of one setup. Unless its pager is unused, another alert has been sent there."""

    def __init__(self, directory, stack, setup, job):
        directory.mkdir()
        self._directory, self._setup = directory, setup
        self._receiver = stack.enter_context(Receiver())
        self._receiver.answer("pager", 404 if "refusing" in setup.receiver else 200)
        route = {"receiver": "pager", "group_by": ["..."], "group_wait": "5s", "group_interval": "5s"}
        route["routes"] = [{"match": {"alertname": "Watchdog"}, "receiver": "beat", "repeat_interval": "1s"}]
        hooks = [
            {"name": name, "webhook_configs": [{"url": f"{self._receiver.http}/{name}"}]} for name in ("pager", "beat")
        ]
        self._alertmanager = Alertmanager(directory, "", {"route": route, "receivers": hooks})
        self._prometheus = Prometheus(directory)
        rules = write_rules(directory / "rules.yml", self._build_groups())
        timing = {"scrape_interval": "5s", "evaluation_interval": "5s"}
        self._prometheus.configure({"vault": job}, [rules], [self._alertmanager.address], **timing)
        for server in (self._alertmanager, self._prometheus):
            stack.callback(server.kill)
            server.start()
        if setup.receiver != "unused":
            alerts = [{"labels": {"alertname": "Earlier"}}]
            requests.post(f"{self._alertmanager.url}/api/v2/alerts", json=alerts, timeout=30).raise_for_status()

    def _build_groups(self):
        if self._setup.rule == "ours":
            return build_our_rules("one")
        expression, duration = (METRIC_RULES | PROBE_RULES)[self._setup.rule]
        rules = [{"alert": "Mine", "expr": expression, "for": duration}]
        if "heartbeat" in self._setup.receiver:
            rules.append({"alert": "Watchdog", "expr": "vector(1)"})
        return [{"name": "all", "rules": rules}]

    def is_quiet(self):
        """Return whether all is healthy, and has been for long enough that Alertmanager has closed its groups."""
        alerts = f'last_over_time(ALERTS{{alertname=~"Mine|{"|".join(OUR_ALERTS)}"}}[15s])'
        is_used = self._setup.receiver == "unused" or self._receiver.arrived("pager")
        return (
            is_used and self._prometheus.query("up offset 15s") and not self._prometheus.query(f"{alerts} or up == 0")
        )

    def predict(self, ca_file):
        variables = {
            "monitoring_prometheus": self._prometheus.url,
            "monitoring_rules_promtool": find_promtool(),
            "monitoring_ca_cert": str(ca_file),
            "monitoring_assess_skip": OTHER_ROWS,
        }
        playbook = Playbook(variables, self._directory / "run", None, "custodes.security_dr.assess_monitoring")
        result = playbook.run()
        assert result.rc == 0, result.output
        rows = json.loads((playbook.cwd / "monitoring-assessment.json").read_text())["rows"]
        return {row["id"]: row["cases"] for row in rows}

    def has_scraped_after(self, moment):
        return self._prometheus.query(f"timestamp(up) > {moment}")

    def was_paged(self, since):
        accepted = [one for one in self._receiver.arrived("pager") if one.status == 200 and one.time > since]
        firing = [alert for one in accepted for alert in one.body["alerts"] if alert["status"] == "firing"]
        return any(alert["labels"]["alertname"] in ("Mine", *OUR_ALERTS) for alert in firing)


def start_blackbox(directory, stack, ca_file):
    module = {"prober": "http", "http": {"tls_config": {"ca_file": str(ca_file)}}}
    (directory / "blackbox.json").write_text(json.dumps({"modules": {"http_2xx": module}}))
    name, address = "prometheus-blackbox-exporter", f"127.0.0.1:{free_port()}"
    command = [str(debian_program(name, name)), "--config.file=blackbox.json", f"--web.listen-address={address}"]
    # The teams wait for their first probes.
    server = Server(name, command, directory, ready=lambda: True)
    stack.callback(server.kill)
    server.start()
    return address


def test_no_verdict_contradicts_the_receiver(lab, tmp_path):
    chance = random.Random(os.environ.get("PAGES_SEED", "1"))  # noqa: S311
    setups = dict.fromkeys([*FIXED, *(draw(chance) for _number in range(DRAWN))])
    ca_file, wrong = lab.authority.ca_file, []
    with ExitStack() as stack:
        vaults = {retention: ScrapedVault(lab, stack, f"kept-{retention}", retention) for retention in RETENTIONS}
        blackbox = start_blackbox(tmp_path, stack, ca_file)
        teams = {}
        for number, setup in enumerate(setups):
            job = vaults[setup.retention].build_job(setup.scrape, blackbox)
            teams[setup] = Team(tmp_path / f"team-{number}", stack, setup, job)

        def wait_for_health():
            for setup, team in teams.items():
                wait_for(f"{setup} is quiet", team.is_quiet, 240)

        wait_for_health()
        predictions = {setup: team.predict(ca_file) for setup, team in teams.items()}
        assert all(
            predictions[setup][row][0]["verdict"] == "paged" for setup in ALWAYS_PAGED for row in FAILURES.values()
        )
        for failure, row in FAILURES.items():
            for vault in vaults.values():
                vault.unseal()
            wait_for_health()
            # The last failure has changed the past, with which MonitoringTargetVanished compares.
            predictions[WITH_A_PAST] = teams[WITH_A_PAST].predict(ca_file)
            since = time.time()
            victims = {address for vault in vaults.values() for address in vault.fail(failure)}
            for setup, team in teams.items():
                wait_for("the end of the objective", partial(team.has_scraped_after, since + OBJECTIVE), 2 * OBJECTIVE)
                cases = predictions[setup][row]
                case = next((one for one in cases if victims.intersection(one.get("targets", ()))), cases[0])
                verdict, was_paged = case["verdict"], team.was_paged(since)
                line = f"{failure}, {', '.join(setup)}: page {was_paged}, {verdict}: {case['reason']}"
                sys.stdout.write(f"{line}\n")
                is_contradicted = verdict == ("nobody" if was_paged else "paged")
                if is_contradicted:
                    wrong.append(line)
    assert not wrong, "\n".join(wrong)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which servers get TLS, in which order, and what their clients are told."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import yaml
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.login import clients, order
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring import hosts, tls
from jinja2 import UndefinedError

KINDS = ["prometheus", "alertmanager"]
PLAIN = {"is_guarded": dict.fromkeys(KINDS, True)}
SECURE = {**PLAIN, "with_tls": KINDS}
LOST = {"problem": "unreachable"}


@pytest.fixture
def build_task(monkeypatch):
    """Return a task of m1, after the hosts were read. Each host has the `settings`."""

    def build(settings=(), **read):
        settings = {"monitoring_rules_install": True, "alertmanager_routes_install": True, **dict(settings)}
        inventory = SimpleNamespace(
            prometheus_hosts=list(read),
            machines=list(read),
            select=lambda _name, group: list(read) if group == "alertmanager" else [],
            read=lambda _host, name: settings.get(name),
            get_address=lambda host: f"{host}.example.com",
        )
        monkeypatch.setattr(hosts, "open_inventory", lambda *_: inventory)
        items = [{"name": name, "addresses": [name], "kinds": KINDS} for name in read]
        results = [{hosts.ITEM: item, "host": read[item["name"]] or {"password": ""}} for item in items]
        variables = {"inventory_hostname": "m1", "ansible_play_hosts_all": ["m1"], **settings}
        variables["__monitoring_login_hosts"] = {"results": results}
        return SimpleNamespace(templar=Templar(DataLoader(), variables), variables=variables, consent=Mock(Consent))

    return build


def describe_clients(task):
    return tls.describe_clients(templar=task.templar, variables=task.variables)


@pytest.mark.parametrize(
    ("settings", "second", "is_risk"),
    [
        ({}, PLAIN, False),
        ({"monitoring_rules_alertmanagers": ["m1:9093", "m2.example.com:9093"]}, PLAIN, False),
        ({"monitoring_rules_alertmanagers": ["alias:9093"]}, PLAIN, True),
        ({"monitoring_rules_alertmanagers": ["alias:9093"]}, SECURE, False),
        ({"monitoring_rules_install": False}, PLAIN, True),
        ({"monitoring_rules_scrape_options": {"alertmanager": {"proxy_url": "http://proxy"}}}, PLAIN, True),
        ({}, {**PLAIN, "with_own_web_config": KINDS}, True),
        ({"alertmanager_routes_url": "http://127.0.0.1:9000"}, PLAIN, True),
        ({"alertmanager_routes_url": "https://127.0.0.1:9093"}, PLAIN, False),
        ({"alertmanager_routes_login": False}, PLAIN, False),
    ],
)
def test_only_a_server_that_cannot_get_tls_is_a_risk(build_task, settings, second, is_risk):
    task = build_task(settings, m1=PLAIN, m2=second)
    tls.confirm_clear_text(task, "alertmanager")
    assert [call.args[0].name for call in task.consent.require.call_args_list] == ["clear_text_login"] * is_risk


def test_a_single_host_is_no_risk(build_task):
    task = build_task({"alertmanager_routes_url": "http://127.0.0.1:9000"}, m1=PLAIN)
    tls.confirm_clear_text(task, "alertmanager")
    assert not task.consent.require.called


@pytest.mark.parametrize(
    ("first", "second", "is_plain"),
    [(SECURE, PLAIN, True), (SECURE, {}, False), (SECURE, LOST, False), (PLAIN, LOST, True), ({}, LOST, False)],
)
def test_prometheus_uses_http_only_for_a_server_that_is_known_to_lack_tls(build_task, first, second, is_plain):
    options = describe_clients(build_task(m1=first, m2=second))["alertmanager"]
    assert options["scheme"] == "https"
    assert ("m2:9093" in options["relabel_configs"][0]["regex"]) == is_plain


def test_a_switch_writes_what_the_next_run_would(build_task, tmp_path, monkeypatch):
    def render(**read):
        return yaml.safe_dump(describe_clients(build_task(**read))["alertmanager"])

    (config := tmp_path / "prometheus.yml").write_text(render(m1=PLAIN, m2=PLAIN))
    monkeypatch.setattr(clients, "PROMETHEUS_CONFIG", str(config))
    monkeypatch.setattr(clients, "WATCHDOG_CONFIG", str(tmp_path / "none"))
    assert clients.switch_to_tls(["m1:9093", "m1.example.com:9093"]) == [str(config)]
    assert config.read_text() == render(m1=SECURE, m2=PLAIN)


@pytest.mark.parametrize(
    "client", [LOST, {"plain_clients": {"alertmanager": ["the watchdog"]}}, {"outdated_probes": KINDS}]
)
def test_the_first_server_waits_for_each_client(client):
    server, other = order.Host(**PLAIN), order.Host(**client)
    assert not order.list_tls_obstacles("alertmanager", {"m1": server})
    assert order.list_tls_obstacles("alertmanager", {"m1": server, "other": other})
    assert not order.list_tls_obstacles("alertmanager", {"m1": replace(server, with_tls=KINDS), "other": other})


@pytest.mark.parametrize(
    ("address", "scheme"),
    [("m1:9093", "https"), ("127.0.0.1:9090", "https"), ("m2:9093", "http"), ("m1:80", "http"), ("x:9093", "http")],
)
def test_a_job_uses_https_only_for_a_server_that_has_it(build_task, address, scheme):
    assert tls.secure_url(f"http://{address}", build_task(m1=SECURE, m2=PLAIN).variables) == f"{scheme}://{address}"


def test_a_lookup_skips_a_variable_that_only_its_own_role_can_render(build_task):
    task = build_task(m1=PLAIN)
    estate = hosts.Estate(task.templar, task.variables, "alertmanager")
    estate.inventory.read = Mock(side_effect=UndefinedError("'monitoring_rules_name' is undefined"))
    assert estate.read_scraping("m1", "config") is None
    assert estate.list_clients() == []

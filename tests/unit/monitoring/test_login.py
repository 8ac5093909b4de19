# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which clients and servers get the login, and the drop-in, with a simulated systemctl."""

import json
import os
import sys
from dataclasses import replace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base import code_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import Alertmanager
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    describe_exposed_urls,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import DeliveryTest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.login import clients, order, units
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.login.order import Host
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring import login
from unit.fake_systemd import FakeSystemd

PASSWORD, OTHER = "a" * 48, "b" * 48
OPEN = {"prometheus": False, "alertmanager": False}
SERVER = Host(password=PASSWORD, is_guarded=OPEN, is_sender=True, members=2)
WATCHDOG = Host(watchdog_passwords={"alertmanager": [PASSWORD, PASSWORD]})
SECTIONS = {"alertmanager": ["the section alerting"]}


def list_obstacles(in_run=("m1", "m2"), **hosts):
    estate = {"m1": SERVER, "m2": SERVER, "dog": WATCHDOG, **hosts}
    return [f"{text} {fix}" for text, fix in order.list_obstacles("alertmanager", estate, PASSWORD, in_run)]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"m2": replace(SERVER, password="", open_sections=SECTIONS)}, "alerting Run deploy_monitoring without"),
        ({"team": Host(is_sender=True, open_sections=SECTIONS)}, "alerting Add basic_auth"),
        ({"m2": replace(SERVER, password=OTHER)}, "on m2 has another password"),
        ({"dog": Host(watchdog_passwords={"alertmanager": [PASSWORD, ""]})}, "watchdog on dog"),
        ({"dog": Host(problem="unreachable")}, "dog may have a client without it (unreachable)"),
        ({"app": Host(outdated_probes=["alertmanager"])}, "Run deploy_host_detection"),
        ({"in_run": ["m1"]}, "its peer m2 must change in the same run"),
        ({"m1": replace(SERVER, members=3)}, "members that the role has not installed"),
    ],
)
def test_a_server_waits_for_each_client_and_peer(changes, expected):
    assert list_obstacles() == []
    (obstacle,) = list_obstacles(**changes)
    assert expected in obstacle


def test_a_server_follows_a_peer_that_demands_the_login():
    guarded = replace(SERVER, is_guarded={"alertmanager": True})
    assert list_obstacles(["m2"], m1=guarded, dog=Host(problem="unreachable")) == []


def test_the_password_that_a_server_demands_wins():
    guarded = Host(password=OTHER, is_guarded={"alertmanager": True})
    assert order.choose_password({"a": Host(), "b": SERVER, "c": guarded}) == OTHER
    assert order.choose_password({"a": Host(password="weak")}) == ""


def build_variables(own="m1", **passwords):
    """Return the variables after a job has read the Alertmanagers' hosts. None stands for a lost host."""
    results = [
        {
            "__monitoring_login_host": {"name": name, "addresses": [name], "has_alertmanager": True},
            "host": None if password is None else {"password": password},
        }
        for name, password in passwords.items()
    ]
    return {"inventory_hostname": own, "__monitoring_login_hosts": {"results": results}}


@pytest.mark.parametrize(("own", "holders"), [("m1", ["m1", "127.0.0.1"]), ("team", ["m1"])])
def test_only_an_address_of_a_host_with_the_password_gets_it(own, holders):
    urls = [f"http://{name}:9093" for name in ("m1", "team", "elsewhere", "127.0.0.1")]
    variables = build_variables(own, m1=PASSWORD, team="")
    assert login.list_holders(urls, variables) == [f"http://{name}:9093" for name in holders]


@pytest.mark.parametrize(
    ("own", "found", "operator", "expected"),
    [
        ("m1", {}, ("ada", "own"), PASSWORD),
        ("team", {}, ("", ""), None),
        ("team", {}, ("ada", "own"), "own"),
        ("m1", {"urls": ["a"], "holders": ["b"]}, ("ada", "own"), None),
        ("m1", {"urls": ["a"], "holders": ["a"]}, ("ada", "own"), PASSWORD),
        ("m1", {"urls": ["a"], "holders": ["a"]}, ("custodes", OTHER), OTHER),
    ],
)
def test_the_delivery_test_chooses_the_login_for_each_server(own, found, operator, expected):
    variables = build_variables(own, m1=PASSWORD, team="")
    assert login.choose_for_delivery_test("a", found, *operator, variables=variables).get("url_password") == expected


@pytest.mark.parametrize(
    ("second", "given", "expected"),
    [(PASSWORD, [], PASSWORD), (None, ["http://m2:9093"], PASSWORD), ("", [], ""), (PASSWORD, ["http://x:9093"], "")],
)
def test_the_drill_has_the_password_only_if_each_alertmanager_has_it(second, given, expected):
    variables = build_variables("localhost", m1=PASSWORD, m2=second)
    assert login.find_drill_password(given, variables) == expected


def test_a_refusal_names_the_login_and_its_variables():
    send = Mock(return_value=(401, "Unauthorized"))
    with pytest.raises(AlertingError, match=r"monitoring_username and monitoring_password.*user is custodes"):
        DeliveryTest(send, "http://m1:9093").plan([])
    with pytest.raises(AlertingError, match=r"url_password.*dr_drill_alertmanager_options.*user is custodes"):
        Alertmanager(send, "http://m1:9093").list_active_alerts()


def test_alerts_without_a_known_prometheus_have_an_unknown_sender():
    server = Host(is_guarded={"alertmanager": False}, has_alerts=True)
    assert order.has_unknown_senders({"a": server})
    assert not order.has_unknown_senders({"a": server, "b": Host(is_sender=True)})
    assert not order.has_unknown_senders({"a": replace(server, has_alerts=False)})


@pytest.mark.parametrize(("installed", "kinds"), [("current", []), ("old", ["alertmanager"]), (None, ["alertmanager"])])
def test_only_an_old_scanner_counts_as_a_client(tmp_path, monkeypatch, installed, kinds):
    def read(path):
        is_replaced = installed == "old" and path == "detection/scanners/infrastructure.py"
        return b"accepted = status in (200, 401)" if is_replaced else zipapp.read_package_file(path)

    config, agent = tmp_path / "detect.json", tmp_path / "custodes"
    config.write_text(json.dumps({"infrastructure": {"alertmanager": [{"name": "a"}], "prometheus": []}}))
    agent.write_bytes(zipapp.build(sys.executable, read, compiled=False) if installed else b"damaged")
    monkeypatch.setattr(clients, "DETECTION_CONFIG", str(config))
    monkeypatch.setattr(code_bundle, "AGENT", str(agent))
    assert clients.list_outdated_probes() == kinds


@pytest.mark.parametrize(("url", "is_risk"), [("https://me:sesame123@hook.example.com/", True), ("https://h/x", False)])
def test_a_password_in_a_plain_url_is_a_risk_on_a_version_that_shows_it(url, is_risk):
    assert bool(describe_exposed_urls({"a": {"type": "webhook", "url": url}}, lambda: "version 0.25.0")) == is_risk


class Systemd(FakeSystemd):
    """It does not start a unit with a peer named bad."""

    def __init__(self, directory):
        self.fragment, self.defaults = directory / "am.service", directory / "prometheus-alertmanager"
        self.drop_in = directory / "am.service.d" / "custodes-peers.conf"
        self.fragment.write_text("[Service]\nExecStart=/usr/bin/prometheus-alertmanager $ARGS\n")
        self.state = {"FragmentPath": self.fragment, "DropInPaths": self.drop_in, "MainPID": 0}
        super().__init__({"am.service": self.state})
        self.restarts = 0

    def control(self, verb, _names):
        self.restarts += verb == "restart"
        return Completed(int(verb == "restart" and self.drop_in.exists() and "bad" in self.drop_in.read_text()))

    def read(self):
        return units.Unit(units.PACKAGES["alertmanager"], "am", self)


@pytest.fixture
def systemd(tmp_path, monkeypatch):
    monkeypatch.setattr(units, "UNITS", str(tmp_path))
    monkeypatch.setattr(units, "DEFAULTS", str(tmp_path))
    return Systemd(tmp_path)


def test_arguments_are_applied_once_and_after_an_interrupted_run(systemd):
    arguments = ["--cluster.peer=[fd00::1]:9094", *systemd.read().list_guards()]
    assert systemd.read().differs(arguments)
    assert not systemd.read().is_guarded
    systemd.read().apply(arguments, Mock())
    assert not systemd.read().differs(arguments)
    assert systemd.read().is_guarded
    systemd.state["NeedDaemonReload"] = "yes"
    assert systemd.read().differs(arguments)
    systemd.state.update(NeedDaemonReload="no", MainPID=os.getpid())
    assert systemd.read().differs(arguments)
    systemd.read().apply([], Mock())
    assert not systemd.drop_in.exists()


@pytest.mark.parametrize(("peer", "error"), [("bad:9094", None), ("a:9094", AlertingError("It has exited."))])
def test_a_drop_in_that_prevents_the_start_is_rolled_back(systemd, peer, error):
    systemd.drop_in.parent.mkdir()
    systemd.drop_in.write_text("# previous\n")
    with pytest.raises(AlertingError, match=f"(?s){peer}.*restarted with its previous arguments"):
        systemd.read().apply([f"--cluster.peer={peer}"], Mock(side_effect=error))
    assert (systemd.drop_in.read_text(), systemd.restarts) == ("# previous\n", 2)


def test_the_operators_own_options_and_command_are_noticed(systemd):
    systemd.defaults.write_text('# --cluster.tls-config=""\nARGS="--web.config.file=/etc/own.yml"\n')
    assert [guard.partition("=")[0] for guard in systemd.read().list_guards()] == ["--cluster.tls-config"]
    assert not systemd.read().has_own_command
    systemd.fragment.write_text("ExecStart=/usr/bin/prometheus-alertmanager \\\n --data.retention=1h\n")
    assert systemd.read().has_own_command

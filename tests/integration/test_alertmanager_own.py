# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator's own configuration and the delivery test, with Debian's Alertmanager."""

from __future__ import annotations

import grp
import json
import os
import shlex
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import (
    find_routes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPTED_OPTION
from integration.run_ansible import Ansible
from lab.alertmanager import PACKAGE, Alertmanager, with_template
from lab.debian import debian_program
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.receiver import HANG, Receiver

GROUP = grp.getgrgid(os.getgid()).gr_name
SECRETS = {"key": "secret-of-a-receiver", "url": "https://hooks.example.com/secret-path"}
KEY, URL, INLINE = {"secret": "key"}, {"secret": "url"}, "plain-inline-value"
OLD_TYPES: dict[str, dict[str, Any]] = {
    "discord": {"webhook_url": URL},
    "email": {"to": "a@example.com", "from": "b@example.com", "smarthost": "mail:25", "auth_password_file": KEY},
    "opsgenie": {"api_key_file": KEY},
    "pagerduty": {"routing_key": INLINE},
    "pushover": {"user_key": KEY, "token": KEY},
    "slack": {"api_url_file": URL, "title": "\N{FIRE} {{ .Status }}", "text": "a\n\n- b\n  - c"},
    "sns": {"topic_arn": "arn:aws:sns:eu-west-1:1:a", "sigv4": {"access_key": "a", "secret_key": KEY}},
    "telegram": {"bot_token": KEY, "chat_id": -1001},
    "victorops": {"api_key_file": KEY, "routing_key": "a"},
    "webex": {"room_id": "a", "http_config": {"authorization": {"credentials_file": KEY}}},
    "webhook": {"url": URL},
    "wechat": {"api_secret": KEY, "corp_id": "a"},
}
NEW_TYPES: dict[str, dict[str, Any]] = {
    "msteams": {"webhook_url_file": URL},
    "msteamsv2": {"webhook_url_file": URL},
    "jira": {"api_url": "https://jira.example.com", "project": "A", "issue_type": "Bug"},
    "rocketchat": {"token_file": KEY, "token_id_file": KEY},
    "incidentio": {"url": URL, "alert_source_token_file": KEY},
    "mattermost": {"webhook_url_file": URL},
}
KEEPS_FILE = {ACCEPTED_OPTION: ["exposed_receiver_url", "exposed_telegram_token"]}
ALWAYS = [{"name": "always", "time_intervals": [{"times": [{"start_time": "00:00", "end_time": "24:00"}]}]}]


class Site:
    """A real Alertmanager with a handwritten configuration, its amtool, and webhooks."""

    def __init__(self, directory: Path, hooks: Receiver, ansible: Ansible, **options: Any) -> None:
        self.hooks, self.ansible = hooks, ansible
        self.server = Alertmanager(directory, f"{hooks.http}/theirs", **options)
        self.server.start()
        program = debian_program(PACKAGE, "amtool")
        amtool = directory / "amtool"
        command = [*with_template(program), str(program)]
        amtool.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        amtool.chmod(0o755)
        self.options = {
            "receivers": {
                "page": {"type": "webhook", "url": f"{hooks.http}/page"},
                "beat": {"type": "heartbeat", "url": f"{hooks.http}/beat"},
            },
            "critical": ["page"],
            "watchdog": ["beat"],
            "secrets": SECRETS,
            "group": GROUP,
            "amtool": str(amtool),
            "url": self.server.url,
            ACCEPTED_OPTION: ["exposed_receiver_url", "exposed_telegram_token", "replace_alertmanager_config"],
        }

    def configure(self, **options: Any) -> dict[str, Any]:
        arguments = {**self.options, "dest": str(self.server.config_file), **options}
        return self.ansible.one("_call", on_host="monitoring.alertmanager.setup.configure", **arguments)

    def hook(self, name: str, *paths: str) -> dict[str, Any]:
        return {"name": name, "webhook_configs": [{"url": f"{self.hooks.http}/{path}"} for path in paths or [name]]}

    def send(self, *labels: dict[str, str]) -> None:
        self.post("alerts", [{"labels": item} for item in labels])

    def post(self, path: str, body: Any) -> None:
        requests.post(f"{self.server.url}/api/v2/{path}", json=body, timeout=30).raise_for_status()

    def get(self, path: str) -> Any:
        return requests.get(f"{self.server.url}/api/v2/{path}", timeout=30).json()

    def inhibited(self) -> set[str]:
        return {alert["labels"]["id"] for alert in self.get("alerts") if alert["status"]["inhibitedBy"]}

    def names(self, path: str) -> set[str]:
        return {alert["labels"]["alertname"] for item in self.hooks.arrived(path) for alert in item.body["alerts"]}

    def test(self, **options: Any) -> dict[str, Any]:
        return self.ansible.one(
            "_call", on_host="monitoring.alertmanager.tasks.verify_delivery", url=self.server.url, **options
        )


@pytest.fixture
def start(tmp_path: Path, ansible: Ansible) -> Iterator[Callable[..., Site]]:
    ansible.secrets += [SECRETS["key"], "secret-path", INLINE]
    sites: list[Site] = []
    with Receiver() as hooks:

        def start_site(**options: Any) -> Site:
            sites.append(Site(tmp_path / str(len(sites)), hooks, ansible, **options))
            return sites[-1]

        yield start_site
        for site in sites:
            site.server.kill()


@pytest.fixture
def site(start: Callable[..., Site]) -> Site:
    return start()


def verdicts(result: dict[str, Any]) -> dict[str, str]:
    return {item["name"]: item["result"] for item in result["receivers"]}


def test_every_receiver_type_is_loaded_or_refused_by_name(site: Site) -> None:
    types = {**OLD_TYPES, **NEW_TYPES}
    receivers = [{"name": kind, f"{kind}_configs": [options, options]} for kind, options in types.items()]
    result = site.configure(config={"receivers": receivers})
    assert "amtool has version 0.25, but the receiver msteams uses msteams_configs" in result["msg"]
    assert all(f"{kind}_configs, which needs Alertmanager 0." in result["msg"] for kind in NEW_TYPES)
    result = site.configure(config={"receivers": receivers[: len(OLD_TYPES)]})
    assert result.get("reloaded"), result
    found = {item["name"]: item["integrations"] for item in site.test()["receivers"]}
    assert all(found[kind] == [{"type": kind, "count": 2, "result": "unreachable"}] for kind in OLD_TYPES)


def test_amtool_gives_its_reason_without_secrets(site: Site) -> None:
    receivers = {
        "invalid port": {"slack_configs": [{"api_url": 'https://u:Zq7"Zq7/x@example.com'}]},
        "cannot unmarshal": {"telegram_configs": [{"chat_id": "Zq7`Zq7-1234567890"}]},
    }
    configs: dict[str, Any] = {reason: {"receivers": [{"name": "a", **item}]} for reason, item in receivers.items()}
    configs['undefined receiver "nope"'] = {"route": {"receiver": "nope"}}
    for reason, config in configs.items():
        message = site.configure(config=config)["msg"]
        assert reason in message
        assert "Zq7" not in message


def test_a_handwritten_configuration_keeps_working_and_hides_nothing(site: Site) -> None:
    before = site.server.config_file.read_text()
    assert "its routes and receivers would stop working" in site.configure(**KEEPS_FILE)["msg"]
    assert site.server.config_file.read_text() == before
    own = json.loads(before)
    own["route"] |= {"group_wait": "0s", "routes": [{"matchers": ["team=chat"], "receiver": "chat"}]}
    own["receivers"] += [
        {"name": "chat", "slack_configs": [{"text": '{{ template "own" . }}'}]},
        site.hook("muted"),
        {"name": "null"},
    ]
    own |= {"global": {"slack_api_url": f"{site.hooks.http}/chat"}, "time_intervals": ALWAYS}
    own["inhibit_rules"] = [{"source_match": {"alertname": "Source"}, "target_matchers": ['team!="chat"']}]
    options = {"config": own, **KEEPS_FILE, "default": ["muted"], "mute_time_intervals": {"default": ["always"]}}
    templates = {"own.tmpl": '{{ define "own" }}Hello {{ .CommonLabels.team }}{{ end }}'}
    assert [site.configure(**options, templates=templates)["changed"] for _time in range(2)] == [True, False]
    assert '"nofunc" not defined' in site.configure(**options, templates={"own.tmpl": "{{ nofunc }}"})["msg"]
    site.send({"alertname": "Source", "team": "chat"}, {"alertname": "Own", "team": "chat", "cluster": "a"})
    site.send({"alertname": "DrillOverdue", "id": "warning"})
    wait_for("the inhibition", lambda: site.inhibited() == {"warning"}, 30)
    site.send({"alertname": "DeadMansSwitch", "severity": "critical", "team": "chat"})
    routed = site.get("alerts?filter=alertname=DeadMansSwitch")[0]["receivers"]
    assert {item["name"] for item in routed} == {"chat"}
    site.send({"alertname": "Watchdog", "component": "prometheus", "id": "beat"})
    site.send({"alertname": "VaultDown", "component": "vault", "severity": "critical", "id": "ours"})
    site.send({"alertname": "Fire", "severity": "critical", "id": "fire"})
    assert site.inhibited() == {"warning", "fire"}
    wait_for("the notifications", lambda: all(map(site.hooks.arrived, ("page", "beat", "chat"))), 60)
    assert [site.names(path) for path in ("page", "theirs", "beat", "muted")] == [
        {"VaultDown"},
        set(),
        {"Watchdog"},
        set(),
    ]
    assert site.hooks.arrived("chat")[0].body["attachments"][0]["text"] == "Hello chat"


def test_clusters_do_not_inhibit_or_hide_each_other(site: Site) -> None:
    rule = {"source_matchers": ["alertname=A"], "target_matchers": ["alertname=B"], "equal": ["cluster"]}
    site.configure(default=["page"], config={"inhibit_rules": [rule]})
    down = [{}, {"namespace": "a"}, {"cluster": "hosts"}, {"cluster": "k8s", "namespace": "a"}]
    others = [{"job": "other"}, {"cluster": "other"}, {"cluster": "k8s", "namespace": "b"}]
    site.send(*({"alertname": "VaultDown", **labels} for labels in down), {"alertname": "A"})
    targets = [{"alertname": "VaultNoFailureTolerance", **labels} for labels in (*down, *others)]
    site.send(*({**labels, "id": str(number)} for number, labels in enumerate([*targets, {"alertname": "B"}])))
    wait_for("the inhibition", lambda: site.inhibited() >= {"2", "3"}, 30)
    assert site.inhibited() == {"2", "3"}
    wait_for("a group for each alert", lambda: len(site.get("alerts/groups")) == len(site.get("alerts")), 30)


def test_each_receiver_gets_its_own_result(site: Site) -> None:
    site.hooks.answer("dead", HANG)
    receivers = [site.hook("half", "alive", "dead"), site.hook("db: 'ä' team", "db"), site.hook("silenced")]
    routes: list[Any] = [{"matchers": ["team=a"], "receiver": item["name"]} for item in receivers]
    routes[1]["routes"] = [{"mute_time_intervals": ["always"]}]
    # Alertmanager's default group_wait is 30 s.
    routes.append({"match": {"alertname": "Watchdog"}, "receiver": "snitch", "group_wait": "0s"})
    site.configure(
        config={
            "route": {"routes": routes},
            "time_intervals": ALWAYS,
            "receivers": [*receivers, *map(site.hook, ("unused", "snitch"))],
        }
    )
    matchers = [{"name": "delivery_test", "value": "silenced", "isRegex": False}]
    times = {"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z"}
    site.post("silences", {"matchers": matchers, "createdBy": "a", "comment": "a", **times})
    site.send({"alertname": "Watchdog"})
    wait_for("the heartbeats", lambda: all(map(site.hooks.arrived, ("beat", "snitch"))), 30)
    assert "planned" in verdicts(site.test(check=True)).values()
    assert len(site.get("alerts")) == 1
    verify = [
        {"receiver": "page", "type": "webhook", "url": f"{site.hooks.http}/control/page"},
        {"receiver": "db: 'ä' team", "type": "webhook", "url": f"{site.hooks.http}/control/page"},
    ]
    result = site.test(verify=verify, wait=0)
    assert result["failed"]
    found = verdicts(result)
    # A heartbeat during the test makes the result inconclusive.
    assert found.pop("half") in ("failed", "inconclusive")
    assert [item["name"] for item in result["receivers"] if item["has_time_intervals"]] == ["db: 'ä' team"]
    assert found == {
        "page": "seen",
        "beat": "heartbeat",
        "db: 'ä' team": "not_seen",
        "silenced": "suppressed",
        "unused": "unreachable",
        "snitch": "heartbeat",
    }
    assert site.names("beat") == site.names("snitch") == {"Watchdog"}
    assert [alert["labels"] for alert in site.get("alerts")] == [{"alertname": "Watchdog"}]


def test_the_second_instance_of_a_cluster_is_tested_after_its_delay(start: Callable[..., Site]) -> None:
    addresses = [f"127.0.0.1:{free_port()}" for _node in range(2)]
    sites = [start(cluster=addresses), start(cluster=addresses[::-1])]
    clusters = lambda: [site.get("status")["cluster"] for site in sites]  # noqa: E731
    wait_for("the cluster", lambda: all((c["status"], len(c["peers"])) == ("ready", 2) for c in clusters()), 90)
    for site in sites:
        site.configure()
        result = site.test(receivers=["page"])
        assert verdicts(result) == {"page": "accepted", "beat": "skipped"}
        assert result["receivers"][0]["marker"] in json.dumps([item.body for item in site.hooks.arrived("page")])


def test_the_role_keeps_go_templates_and_the_playbook_asks(start: Callable[..., Site], tmp_path: Path) -> None:
    site = start()
    site.hooks.answer("chat", body={"ok": True})
    variables = {f"alertmanager_routes_{name}": value for name, value in site.options.items()}
    variables |= {
        "alertmanager_routes_config_file": str(site.server.config_file),
        "alertmanager_routes_service": "",
        "alert_delivery_skip": ["beat"],
        "monitoring_alertmanager_hosts": "localhost",
    }
    slack = {"api_url": f"{site.hooks.http}/chat", "text": '{{ template "own" . }}', "fallback": INLINE}
    own = {"route": {"receiver": "chat"}, "receivers": [{"name": "chat", "slack_configs": [slack]}]}
    (tmp_path / "own.yml").write_text(json.dumps(own))
    (tmp_path / "play.yml").write_text("""
- hosts: localhost
  gather_facts: false
  roles: [custodes.security_dr.alertmanager_routes]
  vars:
    alertmanager_routes_config: "{{ lookup('file', 'own.yml') | from_yaml }}"
    alertmanager_routes_templates:
      own.tmpl: !unsafe '{{ define "own" }}Hello {{ .Receiver }}{{ end }}'
- import_playbook: custodes.security_dr.test_alert_delivery
""")
    playbook = Playbook(variables, tmp_path / "run", None, str(tmp_path / "play.yml"))
    refused = playbook.run("-vvv", "--diff")
    assert "add: -e alert_delivery_confirm=true" in refused.flat_output
    assert INLINE not in refused.output
    assert not site.get("alerts")
    confirmed = playbook.run(alert_delivery_confirm=True)
    assert confirmed.rc == 0, confirmed.output
    assert "chat (slack): accepted." in confirmed.output
    assert site.hooks.arrived("chat")[0].body["attachments"][0]["text"] == "Hello chat"


def test_imported_alerts_page_as_before(site):
    route = {"receiver": "pager", "group_by": ["alertname"]}
    rule = {"source_match": {"severity": "critical"}, "target_match": {"severity": "warning"}, "equal": ["cluster"]}
    site.configure(config={"route": route, "receivers": [site.hook("pager")], "inhibit_rules": [rule]})
    site.send(*({"alertname": "HostDown", "severity": "critical", "instance": str(host)} for host in range(20)))
    site.send({"alertname": "VaultSealed", "severity": "critical"})
    site.send({"alertname": "VaultDown", "severity": "critical", "component": "vault", "cluster": "a"})
    slow = {"alertname": "Slow", "severity": "warning"}
    site.send({**slow, "id": "by theirs"}, {**slow, "id": "by ours", "cluster": "a"})
    wait_for("the groups", lambda: sum(len(group["alerts"]) for group in site.get("alerts/groups")) >= 24, 30)
    groups = sorted((group["labels"]["alertname"], group["receiver"]["name"]) for group in site.get("alerts/groups"))
    assert groups == [("HostDown", "pager"), ("Slow", "pager"), ("VaultDown", "page"), ("VaultSealed", "pager")]
    assert site.inhibited() == {"by theirs"}
    (route,) = find_routes(site.get("status")["config"]["original"], slow)
    assert route[:4] == ("pager", ["webhook"], 30, 300)


def test_an_alert_is_accepted_only_if_the_service_takes_it(site):
    site.hooks.answer("chat", body={"ok": True})
    site.hooks.answer("dead", 500)
    receivers = [{"name": "chat", "slack_configs": [{"api_url": f"{site.hooks.http}/chat"}]}, site.hook("dead")]
    routes = [{"match": {"alertname": name}, "receiver": name} for name in ("chat", "dead")]
    site.configure(config={"route": {"group_wait": "0s", "routes": routes}, "receivers": receivers})

    def send(name, objective=1):
        options = {"labels": {"alertname": name}, "annotations": {}, "objective": objective}
        return site.ansible.one(
            "_call", on_host="monitoring.alertmanager.tasks.follow_alert", url=site.server.url, **options
        )

    assert send("chat", 30)["receivers"] == ["chat"]
    assert "webhook has failed or is not accepted" in send("dead")["msg"]
    assert "no integration" in send("unrouted")["obstacle"]
    matchers = [{"name": "alertname", "value": "ch.*", "isRegex": True}]
    times = {"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z"}
    site.post("silences", {"matchers": matchers, "createdBy": "a", "comment": "a", **times})
    assert "silence" in send("chat")["obstacle"]

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The notifications that a real Alertmanager sends with the module's configuration. The services are simulated."""

from __future__ import annotations

import email
import email.policy
import socketserver
import threading
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from lab.alertmanager import Alertmanager
from lab.processes import wait_for
from lab.receiver import Receiver

MARKUP, ESCAPED = "<!channel> & <b>", "&lt;!channel&gt; &amp; &lt;b&gt;"
PATHS = {"slack": "slack", "pagerduty": "pagerduty", "opsgenie": "og/v2/alerts", "jsm": "jsm/v2/alerts", "webhook": "w"}
ALERTS = [
    {"alertname": "Markup", "severity": "critical", "path": MARKUP},
    {"alertname": "Warning", "severity": "warning", "cluster": "a", "path": MARKUP},
    {"alertname": "Info", "severity": "info"},
    {"alertname": "Unknown", "severity": "page"},
    {"alertname": "Mixed", "severity": "info", "cluster": "a"},
    {"alertname": "Mixed", "severity": "warning", "cluster": "a"},
    {"alertname": "InfoInhibitor", "severity": "none"},
    *(
        {"alertname": "Twice", "severity": severity, "instance": instance, "prometheus_replica": replica}
        for severity, instance in (("critical", "a"), ("critical", "b"), ("warning", "c"))
        for replica in ("one", "two")
    ),
]
GROUPS = 8


class Smtp(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 test\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 continue\r\n")
                data = b"".join(iter(lambda: self.rfile.readline() or b".\r\n", b".\r\n"))
                self.server.mails.append(email.message_from_bytes(data, policy=email.policy.default))
            self.wfile.write(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")


@pytest.fixture(scope="module")
def sent(tmp_path_factory):
    directory = tmp_path_factory.mktemp("notifications")
    with ExitStack() as stack:
        hooks = stack.enter_context(Receiver())
        smtp = stack.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Smtp))
        smtp.mails = []
        threading.Thread(target=smtp.serve_forever, daemon=True).start()
        stack.callback(smtp.shutdown)
        hooks.answer("slack", 200, body={"ok": True})
        secrets = {"slack": f"{hooks.http}/slack", "key": "dummy"}
        for name, value in secrets.items():
            (directory / name).write_text(value)
        receivers = {
            "slack": {"type": "slack", "url_secret": "slack"},
            "pagerduty": {"type": "pagerduty", "key_secret": "key"},
            "opsgenie": {"type": "opsgenie", "key_secret": "key", "api_url": f"{hooks.http}/og/"},
            "jsm": {"type": "jsm", "key_secret": "key", "api_url": f"{hooks.http}/jsm/"},
            "webhook": {"type": "webhook", "url": f"{hooks.http}/w"},
            "email": {"type": "email", "to": "ops@example.com"},
        }
        options = {
            "receivers": receivers,
            "critical": [*receivers],
            "default": [*receivers],
            "watchdog": [],
            "smtp": {"smarthost": f"127.0.0.1:{smtp.server_address[1]}", "from": "a@example.com", "require_tls": False},
            "config": {
                "global": {"pagerduty_url": f"{hooks.http}/pagerduty"},
                "route": {"receiver": "own"},
                "receivers": [{"name": "own"}],
            },
        }
        server = Alertmanager(directory, "", build_alertmanager_config(options, Secrets(secrets, str(directory))))
        stack.callback(server.kill)
        server.start()
        api = f"{server.url}/api/v2/alerts"
        alerts = [{"labels": labels, "annotations": {"summary": MARKUP}} for labels in ALERTS]
        requests.post(api, json=alerts, timeout=30).raise_for_status()
        wait_for(
            "the notifications",
            lambda: min(len(smtp.mails), *(len(hooks.arrived(path)) for path in PATHS.values())) >= GROUPS,
            60,
        )
        return SimpleNamespace(
            **{name: [request.body for request in hooks.arrived(path)] for name, path in PATHS.items()},
            email=smtp.mails,
            alerts=requests.get(api, timeout=30).json(),
        )


def test_text_stays_text(sent):
    for message in sent.slack:
        (attachment,) = message["attachments"]
        assert "<" not in str(attachment)
        assert ESCAPED in attachment["text"]
        assert "text" not in attachment["mrkdwn_in"]
    titles = {message["attachments"][0]["title"].strip() for message in sent.slack}
    assert {f"[FIRING:1] Markup {ESCAPED} critical", f"[FIRING:1] Warning a ({ESCAPED} warning)"} <= titles
    for message in sent.opsgenie + sent.jsm:
        assert "<" not in message["message"] + message["description"]
        assert ESCAPED in message["description"]
    assert all(ESCAPED in mail.get_body().get_content() for mail in sent.email)
    assert not any(MARKUP in mail.get_body().get_content() for mail in sent.email)
    assert all(MARKUP in str(message["payload"]["custom_details"]) for message in sent.pagerduty)
    assert {message["commonAnnotations"]["summary"] for message in sent.webhook} == {MARKUP}


@pytest.mark.parametrize(
    ("name", "severity", "priority"),
    [
        ("Markup", "critical", "P1"),
        ("Warning", "warning", "P3"),
        ("Info", "info", "P5"),
        ("Unknown", "error", "P3"),
        ("Mixed", "warning", "P3"),
    ],
)
def test_the_pager_gets_the_severity(sent, name, severity, priority):
    payloads = [message["payload"] for message in sent.pagerduty]
    assert {payload["severity"] for payload in payloads if f"] {name} " in payload["summary"]} == {severity}
    for messages in (sent.opsgenie, sent.jsm):
        assert {message["priority"] for message in messages if f"] {name} " in message["message"]} == {priority}


def test_two_replicas_cause_one_page_for_each_instance(sent):
    pages = [message["alerts"] for message in sent.webhook if message["commonLabels"]["alertname"] == "Twice"]
    assert sorted("".join(alert["labels"]["instance"] for alert in page) for page in pages) == ["aa", "bb", "cc"]


def test_info_inhibitor_is_discarded(sent):
    (alert,) = [alert for alert in sent.alerts if alert["labels"]["alertname"] == "InfoInhibitor"]
    assert alert["receivers"] == [{"name": "null"}]

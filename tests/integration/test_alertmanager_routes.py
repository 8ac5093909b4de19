# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role alertmanager_routes and its function, with amtool and a real Alertmanager."""

from __future__ import annotations

import grp
import hashlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import certifi
import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import (
    compute_config_hash,
    serialize_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPTED_OPTION
from integration.run_ansible import Ansible, check_and_apply_twice, task
from lab.alertmanager import PACKAGE, Alertmanager
from lab.cases import refusals
from lab.debian import debian_program
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.receiver import Receiver

ROLE = "alertmanager_routes"
GROUP = grp.getgrgid(os.getgid()).gr_name
CONFIGURE = "monitoring.alertmanager.setup.configure"
ALL_RECEIVERS = {
    "hook": {
        "type": "webhook",
        "url": "https://hook.example.com/x",
        "token_secret": "hook",
        "ca_cert": certifi.where(),
    },
    "beat": {"type": "heartbeat", "url_secret": "ping", "token_secret": "og", "token_type": "GenieKey"},
    "beat-2": {"type": "heartbeat", "url": "https://hc.example.com/2", "prometheus": "mon-2"},
    "chat": {"type": "slack", "url_secret": "slack", "channel": "#ops"},
    "pager": {"type": "pagerduty", "key_secret": "pagerduty"},
    "og": {"type": "opsgenie", "key_secret": "og", "api_url": "https://api.eu.opsgenie.com/"},
    "jira": {"type": "jsm", "key_secret": "jsm"},
    "mail": {"type": "email", "to": "ops@example.com"},
}
SECRETS = {
    "hook": "secret-hook-token",
    "ping": "https://hc.example.com/secret-uuid",
    "slack": "https://hooks.example.com/secret-t0",
    "pagerduty": "secret-pagerduty-key",
    "og": "secret-opsgenie-key",
    "jsm": "secret-jsm-key",
    "mail": "secret-mail-password",
}
OPTIONS: dict[str, Any] = {
    "receivers": ALL_RECEIVERS,
    "default": ["chat", "mail"],
    "critical": ["pager", "jira", "og", "hook"],
    "watchdog": ["beat", "beat-2"],
    "smtp": {
        "smarthost": "mail.example.com:587",
        "from": "alerts@example.com",
        "auth_username": "alerts",
        "auth_password_secret": "mail",
    },
}
VAULT_DOWN = {"labels": {"alertname": "VaultDown", "severity": "critical"}}
WATCHDOG = {"labels": {"alertname": "Watchdog", "severity": "none"}}


def amtool(*arguments: str) -> str:
    command = [str(debian_program(PACKAGE, "amtool")), *arguments]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "alertmanager.yml"
    path.write_bytes(serialize_config(build_alertmanager_config(OPTIONS, Secrets(SECRETS, str(tmp_path)))))
    return path


@pytest.mark.parametrize(
    ("labels", "receivers"),
    [
        (["alertname=VaultDown", "severity=critical"], "pager,jira,og,hook"),
        (["alertname=CertificateExpiring", "severity=warning"], "chat,mail"),
        (["alertname=WithoutSeverity"], "chat,mail"),
        (["alertname=Watchdog", "severity=none"], "beat,null"),
        (["alertname=Watchdog", "severity=critical"], "beat,null"),
        (["alertname=Watchdog", "severity=none", "prometheus=mon-1"], "beat,null"),
        (["alertname=Watchdog", "severity=none", "prometheus=mon-2"], "beat,beat-2,null"),
    ],
)
def test_alert_is_routed_to_the_expected_receivers(file: Path, labels: list[str], receivers: str) -> None:
    assert amtool("config", "routes", "test", f"--config.file={file}", *labels).strip() == receivers


class Site:
    """A real Alertmanager that the module configures."""

    def __init__(self, directory: Path, webhook: str = "http://127.0.0.1:1/theirs") -> None:
        self.server = Alertmanager(directory, webhook)
        self.server.start()
        self.dest = self.server.config_file
        self.secrets = directory / "alertmanager-secrets"
        self.theirs = self.dest.read_bytes()

    def options(self, **overrides: Any) -> dict[str, Any]:
        defaults = {
            **OPTIONS,
            "secrets": SECRETS,
            "dest": str(self.dest),
            "group": GROUP,
            "amtool": str(debian_program(PACKAGE, "amtool")),
            "url": self.server.url,
            ACCEPTED_OPTION: ["exposed_receiver_url", "replace_alertmanager_config"],
        }
        return {**defaults, **overrides}

    def metric(self, name: str) -> float:
        text = requests.get(f"{self.server.url}/metrics", timeout=5).text
        return float(re.search(rf"^{name} (\S+)$", text, re.MULTILINE)[1])  # type: ignore[index]

    def uses(self, data: bytes) -> bool:
        return self.metric("alertmanager_config_hash") == compute_config_hash(data)

    def send(self, *alerts: Any) -> None:
        requests.post(f"{self.server.url}/api/v2/alerts", json=alerts, timeout=5).raise_for_status()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    new_site = Site(tmp_path / "alertmanager")
    yield new_site
    new_site.server.kill()


@pytest.fixture
def ansible(ansible: Ansible) -> Ansible:
    ansible.secrets += [*SECRETS.values(), "secret-uuid", "secret-t0", "secret-replaced"]
    return ansible


def test_module_checks_installs_and_removes_the_configuration(site: Site, ansible: Ansible) -> None:
    pid = site.server.pid
    check_run, install_run, *rerun = ansible.run(check_and_apply_twice("_call", on_host=CONFIGURE, **site.options()))
    assert [check_run["changed"], install_run["changed"], *(result["changed"] for result in rerun)] == [
        True,
        True,
        False,
        False,
    ]
    assert check_run["changed_files"] == install_run["changed_files"]
    assert site.uses(site.dest.read_bytes())
    assert {path.name for path in site.secrets.iterdir()} == set(SECRETS) - {"ping"}
    new = site.options(secrets={**SECRETS, "og": "secret-replaced"})
    rotated, removed, second_removal = ansible.run(
        [
            task("_call", on_host=CONFIGURE, **new),
            *(task("_call", on_host=CONFIGURE, **site.options(state="absent")) for _time in range(2)),
        ]
    )
    assert rotated["changed_files"] == [str(site.secrets / "og")]
    assert (removed["changed"], second_removal["changed"]) == (True, False)
    assert site.dest.read_bytes() == site.theirs
    assert site.uses(site.theirs)
    assert not site.secrets.exists()
    assert site.server.pid == pid, "Alertmanager was reloaded, not restarted"


def test_errors_are_reported_and_change_nothing(site: Site, ansible: Ansible, tmp_path: Path) -> None:
    incomplete_secrets = {name: value for name, value in SECRETS.items() if name != "pagerduty"}
    # This address has no port. Only amtool detects that error.
    smtp = {**OPTIONS["smtp"], "smarthost": "mail.example.com"}
    # amtool accepts this configuration, but Alertmanager rejects it.
    no_ca = {**ALL_RECEIVERS, "hook": {**ALL_RECEIVERS["hook"], "ca_cert": "/nowhere/ca.pem"}}
    other_path = str(tmp_path / "alertmanager.yml")
    results = ansible.run(
        [
            task("_call", on_host=CONFIGURE, **site.options(secrets=incomplete_secrets)),
            task("_call", on_host=CONFIGURE, **site.options(smtp=smtp)),
            task("_call", on_host=CONFIGURE, check=True, **site.options(smtp=smtp)),
            task("_call", on_host=CONFIGURE, **site.options(dest=other_path)),
            task("_call", on_host=CONFIGURE, **site.options(amtool="/nowhere/amtool")),
            task("_call", on_host=CONFIGURE, **site.options(receivers=no_ca)),
            task("_call", on_host=CONFIGURE, **site.options(url=f"http://127.0.0.1:{free_port()}")),
        ]
    )
    messages = [result["msg"] for result in results]
    assert "uses the secret pagerduty, which does not exist" in messages[0]
    assert all("amtool rejects" in message and "Nothing was changed" in message for message in messages[1:3])
    assert "its --config.file points to another file" in messages[3]
    assert "Cannot run /nowhere/amtool" in messages[4]
    assert "500 for /-/reload: failed to reload config: unable to load specified CA cert /nowhere/ca.pem" in messages[5]
    assert "The previous files were restored." in messages[5]
    assert "is not responding" in messages[6]
    assert site.dest.read_bytes() == site.theirs
    assert site.uses(site.theirs)
    assert not site.secrets.exists()
    assert not Path(other_path).exists()
    assert site.metric("alertmanager_config_last_reload_successful") == 1


def test_removal_checks_the_relative_templates_of_the_previous_configuration(ansible: Ansible, tmp_path: Path) -> None:
    dest, original = tmp_path / "alertmanager.yml", tmp_path / "alertmanager.yml.orig"
    dest.write_bytes(serialize_config({}))
    original.write_text("{templates: ['*.tmpl'], route: {receiver: a}, receivers: [{name: a}]}")
    original.chmod(0o644)
    (tmp_path / "broken.tmpl").write_text('{{ define "x" }')
    program = str(debian_program(PACKAGE, "amtool"))
    removal = task(
        "_call", on_host=CONFIGURE, state="absent", dest=str(dest), group=GROUP, amtool=program, reload=False
    )
    (result,) = ansible.run([removal])
    assert f"amtool rejects {original}" in result.get("msg", "")
    assert dest.read_bytes() == serialize_config({})


def test_missing_alertmanager_allows_removal_but_fails_installation_with_advice(ansible: Ansible) -> None:
    options = {**OPTIONS, "secrets": SECRETS, "dest": "/nowhere/alertmanager.yml"}
    removed, install_run = ansible.run(
        [
            task("_call", on_host=CONFIGURE, state="absent", **options),
            task("_call", on_host=CONFIGURE, check=True, **options),
        ]
    )
    assert (removed.get("msg", ""), removed["changed_files"]) == ("", [])
    assert "The directory /nowhere does not exist. Install Alertmanager first." in install_run["msg"]


def test_next_run_reloads_after_an_interrupted_run(site: Site, ansible: Ansible) -> None:
    ansible.run([task("_call", on_host=CONFIGURE, **site.options(reload=False))])
    assert not site.uses(site.dest.read_bytes())
    check_run, install_run, rerun = ansible.run(
        [task("_call", on_host=CONFIGURE, check=check, **site.options()) for check in (True, False, False)]
    )
    assert [(result["changed"], result["reloaded"]) for result in (check_run, install_run, rerun)] == [
        (True, True),
        (True, True),
        (False, False),
    ]
    assert site.uses(site.dest.read_bytes())


def test_role_supports_check_and_diff_mode_and_is_idempotent(site: Site, tmp_path: Path) -> None:
    names = ("receivers", "default", "critical", "watchdog", "smtp", "secrets", "group", "amtool", "url")
    variables = {f"alertmanager_routes_{name}": site.options()[name] for name in names}
    variables |= {"alertmanager_routes_config_file": str(site.dest), "alertmanager_routes_service": ""}
    role = {"role": f"custodes.security_dr.{ROLE}"}
    roles = [{**role, "check_mode": True}, role, role, {**role, "alertmanager_routes_state": "absent"}]
    plays = [{"hosts": "localhost", "gather_facts": False, "roles": [item]} for item in roles]
    (tmp_path / "play.json").write_text(json.dumps(plays))
    playbook = Playbook(variables, tmp_path / "run", None, str(tmp_path / "play.json"))
    assert "-e custodes_accept_risks=exposed_receiver_url" in playbook.run().flat_output
    assert site.dest.read_bytes() == site.theirs
    result = playbook.run("-vvv", "--diff", custodes_accept_risks="exposed_receiver_url,replace_alertmanager_config")
    assert result.rc == 0, result.output
    assert not any(secret in result.output for secret in SECRETS.values())
    assert ["\nchanged: " in play for play in result.output.split("\nPLAY [")[1:]] == [True, True, False, True]
    assert site.uses(site.theirs)


def test_an_invalid_peer_is_refused_before_any_change(tmp_path: Path) -> None:
    invalid = {"no port": "mon-2", "an empty port": "mon-2:", "a URL": "http://mon-2:9094", "no brackets": "fd00::1"}
    cases = {case: {"alertmanager_routes_peers": ["mon-1:9094", peer]} for case, peer in invalid.items()}
    variables = {"alertmanager_routes_install": True, "__alertmanager_routes_package": "{{ undef() }}"}
    messages = refusals(Playbook(variables, tmp_path / "run", None), ROLE, cases, hosts="localhost")
    for case, peer in invalid.items():
        assert f"alertmanager_routes_peers has invalid peers: {peer}. Use HOST:PORT" in messages[case]


def test_critical_alerts_take_the_second_path_when_the_first_fails(tmp_path: Path, ansible: Ansible) -> None:
    """Both receivers are notified simultaneously, and the heartbeat continues."""
    with Receiver() as receiver:
        receiver.answer("first", 500)
        site = Site(tmp_path / "alertmanager", f"{receiver.http}/theirs")
        try:
            (install_run,) = ansible.run(
                [
                    task(
                        "_call",
                        on_host=CONFIGURE,
                        **site.options(
                            receivers={
                                "first": {"type": "webhook", "url": f"{receiver.http}/first"},
                                "second": {"type": "webhook", "url": f"{receiver.http}/second"},
                                "beat": {**ALL_RECEIVERS["beat"], "url_secret": "local"},
                            },
                            default=[],
                            critical=["first", "second"],
                            watchdog=["beat"],
                            smtp={},
                            secrets={**SECRETS, "local": f"{receiver.http}/beat"},
                        ),
                    )
                ]
            )
            assert install_run["reloaded"]
            site.send(VAULT_DOWN, WATCHDOG)
            wait_for(
                "the second path and the heartbeat",
                lambda: bool(receiver.arrived("second")) and bool(receiver.arrived("beat")),
                30,
            )
            wait_for("an attempt to reach the first receiver", lambda: bool(receiver.arrived("first")), 30)
            assert {request.status for request in receiver.arrived("first")} == {500}
            names = {
                alert["labels"]["alertname"]
                for request in receiver.arrived("second")
                for alert in request.body["alerts"]
            }
            assert names == {"VaultDown"}
            expected = hashlib.sha256(f"GenieKey {SECRETS['og']}".encode()).hexdigest()
            assert {request.authorization_sha256 for request in receiver.arrived("beat")} == {expected}
        finally:
            site.server.kill()


def test_a_stopped_prometheus_is_detected_while_the_other_one_runs(tmp_path: Path) -> None:
    """A real Alertmanager sends the heartbeat of each Prometheus server to a separate URL."""
    with Receiver() as receiver:
        beats = {
            name: {"type": "heartbeat", "url": f"{receiver.http}/{name}", "prometheus": name} for name in ("one", "two")
        }
        options = {
            "receivers": {**beats, "page": {"type": "webhook", "url": f"{receiver.http}/page"}},
            "default": [],
            "critical": ["page"],
            "watchdog": [*beats],
        }
        config = build_alertmanager_config(options, Secrets({}, ""))
        for route in config["route"]["routes"][1:3]:
            route |= {"group_interval": "2s", "repeat_interval": "1s"}
        server = Alertmanager(tmp_path, "", config)
        server.start()

        def send(*names: str) -> None:
            alerts = [{"labels": {**WATCHDOG["labels"], "prometheus": name}} for name in names]
            requests.post(f"{server.url}/api/v2/alerts", json=alerts, timeout=5).raise_for_status()

        try:
            send("one")
            wait_for("three heartbeats of the first server", lambda: len(receiver.arrived("one")) >= 3, 30)
            assert not receiver.arrived("two")
            send("one", "two")
            wait_for("a heartbeat of the second server", lambda: bool(receiver.arrived("two")), 30)
        finally:
            server.kill()


def test_the_heartbeat_is_sent_at_every_interval(tmp_path: Path) -> None:
    """Uses a twentieth of the route's intervals, so that the test takes only seconds."""
    with Receiver() as receiver:
        options = {
            "receivers": {
                "beat": {"type": "heartbeat", "url": f"{receiver.http}/beat"},
                "page": {"type": "webhook", "url": f"{receiver.http}/page"},
            },
            "default": [],
            "critical": ["page"],
            "watchdog": ["beat"],
        }
        config = build_alertmanager_config(options, Secrets({}, ""))
        route = config["route"]["routes"][1]
        for name in ("group_interval", "repeat_interval"):
            number, unit = re.fullmatch(r"(\d+)([sm])", route[name]).groups()  # type: ignore[union-attr]
            route[name] = f"{int(number) * {'s': 1, 'm': 60}[unit] * 50}ms"
        server = Alertmanager(tmp_path, "", config)
        server.start()
        try:
            requests.post(f"{server.url}/api/v2/alerts", json=[WATCHDOG], timeout=5).raise_for_status()
            wait_for("four heartbeats", lambda: len(receiver.arrived("beat")) >= 4, 90)
        finally:
            server.kill()
        times = [request.time for request in receiver.arrived("beat")]
        # One heartbeat may be late on a busy machine. Wrong intervals would drop every second heartbeat.
        assert min(later - earlier for earlier, later in zip(times, times[1:], strict=False)) < 4.5, "3 s each"
        assert not receiver.arrived("page")

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real servers with the files of the generated login. Each test has a server without them as its control."""

import grp
import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.stop_condition import (
    SPEC,
    StopCondition,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Access, Stack
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.login import clients, files
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import api
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring.certificates import derive_cluster_key
from lab.alertmanager import Alertmanager
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.prometheus import Prometheus
from lab.watched import find_promtool

PASSWORD = "5e" * 24
LOGIN = (files.USERNAME, PASSWORD)


@pytest.fixture
def directory(tmp_path, monkeypatch):
    """Write the files of the login to a temporary directory."""
    place = tmp_path / "login"
    for name in ("DIRECTORY", "PASSWORD_FILE", "WEB_CONFIG", "TLS_WEB_CONFIG", "GOSSIP_CONFIG", "_GOSSIP_KEY"):
        monkeypatch.setattr(files, name, getattr(files, name).replace("/etc/custodes/monitoring", str(place)))
    monkeypatch.setattr(files, "_GROUP", grp.getgrgid(os.getgid()).gr_name)
    assert files.store_password(PASSWORD, check_mode=False)
    assert files.store_gossip_key(derive_cluster_key(PASSWORD), check_mode=False)
    return place


@pytest.fixture
def start(directory):
    with ExitStack() as servers:

        def start_server(server, *, is_guarded):
            if is_guarded:
                server.command.append(f"--web.config.file={files.WEB_CONFIG}")
            if is_guarded and isinstance(server, Alertmanager):
                server.command.append(f"--cluster.tls-config={files.GOSSIP_CONFIG}")
            server.launch()
            servers.callback(server.kill)
            wait_for(server.name, lambda: is_ready(server))
            return server

        yield start_server


def is_ready(server):
    try:
        return requests.get(f"{server.url}/-/ready", auth=LOGIN, timeout=5).ok
    except requests.ConnectionError:
        return False


def get(server, path):
    return requests.get(f"{server.url}/api/v2/{path}", auth=LOGIN, timeout=5).json()


def add_silence(server, comment, login=None):
    times = {"startsAt": format_utc(time.time()), "endsAt": format_utc(time.time() + 600)}
    body = {"matchers": [{"name": "a", "value": "b", "isRegex": False}], "createdBy": "test", "comment": comment}
    return requests.post(f"{server.url}/api/v2/silences", json={**body, **times}, auth=login, timeout=5).status_code


def test_a_second_run_writes_the_same_files(directory):
    assert not files.store_password(PASSWORD, check_mode=False)
    assert not files.store_gossip_key(derive_cluster_key(PASSWORD), check_mode=False)
    assert {path.stat().st_mode & 0o777 for path in directory.iterdir()} == {0o640}
    assert files.read_password() == PASSWORD


@pytest.mark.parametrize("is_guarded", [False, True])
def test_only_the_login_creates_a_silence_through_the_api_or_the_cluster(tmp_path, start, is_guarded):
    def join(name, *peers, is_guarded):
        address = f"127.0.0.1:{free_port()}"
        server = Alertmanager(tmp_path / name, "http://127.0.0.1:1/", cluster=[address, *peers])
        return start(server, is_guarded=is_guarded), address

    def list_comments():
        return {silence["comment"] for silence in get(server, "silences")}

    server, address = join("server", is_guarded=is_guarded)
    without_key, _address = join("without-key", address, is_guarded=False)
    peer, _address = join("peer", address, is_guarded=is_guarded)
    assert add_silence(server, "anonymous") == (401 if is_guarded else 200)
    assert add_silence(server, "wrong", (files.USERNAME, "0" * 48)) == (401 if is_guarded else 200)
    assert add_silence(without_key, "without key") == add_silence(peer, "peer", LOGIN) == 200
    expected = {"peer"} if is_guarded else {"anonymous", "wrong", "without key", "peer"}
    wait_for("the silences", lambda: list_comments() >= expected, 30)
    assert list_comments() == expected
    assert len(get(server, "status")["cluster"]["peers"]) == (2 if is_guarded else 3)


@pytest.mark.parametrize("is_guarded", [False, True])
def test_the_clients_reach_the_servers_and_an_open_api_is_found(tmp_path, start, is_guarded):
    alertmanager = start(Alertmanager(tmp_path / "am", "http://127.0.0.1:1/"), is_guarded=is_guarded)
    login = {"basic_auth": {"username": files.USERNAME, "password_file": files.PASSWORD_FILE}} if is_guarded else {}
    reach = {"static_configs": [{"targets": [alertmanager.address]}], **login}
    prometheus = Prometheus(tmp_path / "prometheus")
    prometheus.configure({"their-name": reach}, scrape_interval="1s", scrape_timeout="1s")
    prometheus._config["alerting"] = {"alertmanagers": [reach]}
    start(prometheus, is_guarded=is_guarded)
    client = api.Prometheus(api.Http(prometheus.url, "", *LOGIN), prometheus.url)
    wait_for("a scrape", lambda: client.query("alertmanager_build_info") and client.list_alertmanagers())

    lacking = [] if is_guarded else ["the job their-name", "the section alerting"]
    assert clients.list_open_sections(client) == {"prometheus": [], "alertmanager": lacking}
    stack = Stack(Access([prometheus.url], generated=PASSWORD, holders=[prometheus.url]))
    assert [notifier.url for notifier in stack.notifiers] == [alertmanager.url]
    assert stack.open_urls == (set() if is_guarded else {prometheus.url, alertmanager.url})
    assert stack._choose_login(alertmanager.url) == (LOGIN if is_guarded else ("", ""))

    target, settings = watchdog.Target("prometheus", "a", prometheus.url, None), watchdog.Settings(*[5] * 8)
    assert not watchdog.check_target(target._replace(username=LOGIN[0], password=PASSWORD), settings, 0).problem
    assert ("HTTP 401" in watchdog.check_target(target, settings, 0).problem) == is_guarded


@pytest.mark.parametrize("is_guarded", [False, True])
def test_the_jobs_find_the_login_without_the_variables_of_the_deployment(tmp_path, directory, start, is_guarded):
    alertmanager = start(Alertmanager(tmp_path / "am", "http://127.0.0.1:1/"), is_guarded=is_guarded)
    login = files.CLIENT_OPTIONS["basic_auth"] | {"password_file": files.PASSWORD_FILE}
    reach = {"static_configs": [{"targets": [alertmanager.address]}], **({"basic_auth": login} if is_guarded else {})}
    prometheus = Prometheus(tmp_path / "prometheus")
    prometheus.configure({"alertmanager": reach}, scrape_interval="1s", scrape_timeout="1s")
    prometheus._config["alerting"] = {"alertmanagers": [reach]}
    start(prometheus, is_guarded=is_guarded)
    # The host's Python sees its own /etc, which has the password.
    etc, python = tmp_path / "etc", tmp_path / "python"
    shutil.copytree(directory, etc / "custodes/monitoring")
    shutil.copy("/etc/passwd", etc)
    script = f'mount --bind {etc} /etc && exec {sys.executable} "$@"'
    python.write_text(f"#!/bin/sh\nexec unshare -rm sh -c '{script}' sh \"$@\"\n")
    python.chmod(0o700)
    host = {"ansible_connection": "local", "ansible_python_interpreter": str(python), "ansible_become": False}
    host |= {"monitoring_rules_url": prometheus.url, "alertmanager_routes_url": alertmanager.url}
    inventory = tmp_path / "inventory.json"
    inventory.write_text(json.dumps({group: {"hosts": {"mon-1": host}} for group in ("prometheus", "alertmanager")}))

    for name, option, expected in (("test_alert_delivery", "-Cv", "planned"), ("assess_monitoring", "-v", "paged")):
        variables = {"monitoring_rules_promtool": find_promtool()}
        result = Playbook(variables, tmp_path / name, inventory, f"playbooks/{name}.yml").run(option)
        assert result.rc == 0, result.output
        assert expected in result.output
        # Only the task that reads the password has items whose output is hidden.
        assert ("(item=(censored" in result.output or "(item=None)" in result.output) == is_guarded, result.output
        assert not [text for text in (PASSWORD, "HTTP 401", "DEPRECATION") if text in result.output], result.output


def test_the_login_of_a_drill_ends_without_a_restart(tmp_path, start):
    server, lent = start(Alertmanager(tmp_path / "am", "http://127.0.0.1:1/"), is_guarded=True), "7a" * 24
    defaults = {name: spec.get("default") for name, spec in SPEC.items()} | {"urls": [server.url]}
    condition = StopCondition(defaults | {"url_username": files.DRILL_USERNAME, "url_password": lent})
    files.add_drill_user(lent)
    condition.start()
    subprocess.run(files.build_revocation(), check=True)
    with pytest.raises(DrillError, match="HTTP 401"):
        condition.start()
    assert not files.store_password(PASSWORD, check_mode=False)
    assert StopCondition(defaults | {"lacks_login": True}).describe_standing() == ""


@pytest.fixture
def moved():
    """Return a webhook that redirects each request for /moved. It records the paths in `paths`."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            server.paths.append(self.path)
            self.send_response(307 if self.path == "/moved" else 200)
            self.send_header("Location", "/elsewhere")
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.paths = []
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize(
    ("http_config", "follows"), [({"follow_redirects": True}, True), ({"enable_http2": False}, False), (None, False)]
)
def test_a_receiver_follows_a_redirect_only_on_request(tmp_path, start, moved, http_config, follows):
    hook = {"url": f"http://127.0.0.1:{moved.server_port}/moved", "http_config": http_config}
    route = {"routes": [{"receiver": "own", "group_wait": "0s"}]}
    own = {"route": route, "receivers": [{"name": "own", "webhook_configs": [hook]}]}
    options = {"receivers": {}, "critical": ["own"], "default": [], "watchdog": [], "config": own}
    config = build_alertmanager_config(options, Secrets({}, str(tmp_path)))
    server = start(Alertmanager(tmp_path / "am", "", config), is_guarded=False)
    requests.post(f"{server.url}/api/v2/alerts", json=[{"labels": {"alertname": "A"}}], timeout=5)
    uncounted = 'alertmanager_notification_requests_total{integration="webhook"} 0'
    wait_for("a notification", lambda: uncounted not in requests.get(f"{server.url}/metrics", timeout=5).text)
    assert set(moved.paths) == ({"/moved", "/elsewhere"} if follows else {"/moved"})

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""protect_vault finds the CA of a store or of a heartbeat service on loopback, before it asks for a key."""

import http.server
import ssl
import threading
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.store_choice import (
    StoreChoice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.questions import Interview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores
from lab.pki import Authority
from unit.vault.protection.estate import Estate


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_HEAD = do_GET  # noqa: N815


@pytest.fixture(scope="module")
def service(tmp_path_factory):
    """Yield the URL of a server, the file of its CA, and that of another CA."""
    company, other = (Authority(tmp_path_factory.mktemp("ca")) for _name in range(2))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*company.issue("service"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"https://127.0.0.1:{server.server_port}", company.ca_file, other.ca_file
        server.shutdown()


def describe_run(variables, vault_ca, answers):
    """Return a run, and the list that gets the last line of each question and message."""
    lines, remaining = [], iter(answers)

    def ask(question, _is_secret):
        lines.append(question.splitlines()[-1])
        return next(remaining, None)

    return Run(variables, {"ca_cert": str(vault_ca)}, ask, lines.append, None, None), lines


def find_stores(run):
    choice = StoreChoice(run, Interview(run))
    choice.connect()
    return choice.find()


@pytest.mark.parametrize("is_known", [True, False])
def test_the_store_gets_its_ca_before_the_question_for_a_key(service, is_known):
    url, company, other = service
    answers = [] if is_known else ["missing.pem", str(other), str(company)]
    run, lines = describe_run({"vault_store": f"s3://b?endpoint_url={url}"}, company if is_known else other, answers)
    [store] = find_stores(run)
    assert store["ca_cert"] == str(company)
    assert [line.split()[0] for line in lines] == ["File"] * len(answers) + ["access_key"]


def test_without_the_ca_the_run_stops_before_each_secret(service, tmp_path, monkeypatch):
    connect = StoreChoice._connect
    estate = Estate(tmp_path, monkeypatch)
    monkeypatch.setattr(StoreChoice, "_connect", connect)
    for name in ("choose_password", "ask_for"):
        monkeypatch.setattr(Interview, name, lambda *_arguments: pytest.fail("A secret is asked for."))
    with pytest.raises(ProtectionError, match=r"Set ca_cert.*vault_store_credentials=role"):
        estate.protect({"vault_store": f"s3://b?endpoint_url={service[0]}"})


@pytest.mark.parametrize(("credentials", "check_mode"), [("role", False), ("", True)])
def test_a_role_and_a_plan_need_no_connection(service, credentials, check_mode):
    url, _company, other = service
    variables = {"vault_store": f"s3://b?endpoint_url={url}", "vault_store_credentials": credentials}
    run, lines = describe_run(variables, other, [""])
    assert len(find_stores(replace(run, check_mode=check_mode))) == 1
    assert "Set ca_cert" in lines[-1]


@pytest.mark.parametrize("is_known", [True, False])
def test_the_heartbeat_gets_its_ca(service, is_known):
    url, company, other = service
    run, _lines = describe_run({}, company if is_known else other, [url] if is_known else [url, str(company)])
    assert Interview(run).ask_heartbeat(read_stores("s3://b")) == (url, company.read_text())

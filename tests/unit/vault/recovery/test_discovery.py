# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the nodes of an inventory without vault_api_addr. The hosts, their names and their servers are simulated."""

import socket
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import discovery, opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.operations import on_nodes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import Route
from unit.vault_api.fake import OTHER, URL, Answer

OWN, FOREIGN = "192.0.2.1", "192.0.2.2"
HOSTVARS = {"vault-1": {"ansible_host": OWN}, "vault-2": {}}
NAMES = {
    **{name: [OWN] for name in ("vault-1", "api-1", "floating", OWN)},
    "vault-2": [FOREIGN],
    "all-nodes": [OWN, FOREIGN],
    "localhost": ["127.0.0.1"],
}


@pytest.fixture
def down(vault, monkeypatch):
    """A node responds at every address, except at those in the returned set."""
    urls = set()
    monkeypatch.setattr(discovery, "resolve_name", lambda name: NAMES.get(name, []))
    vault.on("GET", "sys/health", call=lambda sent: Answer(502 if sent.node in urls else 501, {"initialized": False}))
    for path in ("sys/seal-status", "sys/leader"):
        vault.on("GET", path, call=lambda _sent: Answer(200, {"initialized": False}))
    return urls


@pytest.fixture
def settings(down, tmp_path):
    return Settings(str(tmp_path), hosts=[Host("vault-1", "")])


def answer(api_addr, name="vault-1", address=OWN, hostname="unresolved"):
    server = {} if api_addr is None else {"api_addr": api_addr, "service": "secrets"}
    return {
        "item": {"host": name},
        "host": {"hostname": hostname, "addresses": [address, "127.0.0.1"], "server": server},
    }


def find_urls(settings, *answers):
    return [host.url for host in discovery.complete_hosts(settings, answers, HOSTVARS).hosts]


@pytest.mark.parametrize(
    ("api_addr", "expected"),
    [
        ("https://api-1:8300/", "https://api-1:8300"),
        ("", URL),
        ("https://{{ GetPrivateIP }}:8300", "https://vault-1:8300"),
        ("https://all-nodes:8200", URL),
        ("http://all-nodes", "http://vault-1:8200"),
        ("https://localhost:8200", URL),
        (OTHER, URL),
    ],
)
def test_only_an_address_of_the_host_itself_is_used(settings, api_addr, expected):
    assert find_urls(settings, answer(api_addr)) == [expected]


def test_loopback_is_used_if_the_host_is_the_controller(settings):
    url = "https://localhost:8200"
    assert find_urls(settings, answer(url, hostname=socket.gethostname())) == [url]


def test_a_floating_address_is_not_used(settings):
    settings.hosts.append(Host("vault-2", ""))
    floating = "https://floating:8200"
    assert find_urls(settings, answer(floating), answer(floating, "vault-2", FOREIGN)) == [URL, OTHER]


def test_an_address_without_a_node_is_skipped(settings, down):
    down.add(URL)
    assert find_urls(settings, answer(URL)) == [f"https://{OWN}:8200"]


@pytest.mark.parametrize(
    ("given", "observed"),
    [
        (answer(None), "HTTP 502"),
        (answer(URL, address="192.0.2.9"), URL),
        ({"item": {"host": "vault-1"}, "error": "Missing sudo password"}, "Missing sudo password"),
    ],
)
def test_a_failure_names_the_host_the_observation_and_the_variable(settings, down, given, observed):
    down.update([URL, f"https://{OWN}:8200"])
    with pytest.raises(RecoveryError, match=f"vault-1.*{observed}.*vault_api_addr"):
        find_urls(settings, given)


def test_a_password_in_api_addr_is_not_shown(settings):
    with pytest.raises(RecoveryError) as raised:
        find_urls(settings, answer("https://user:hunter2@api-1:8200", address="192.0.2.9"))
    assert "hunter2" not in str(raised.value)


@pytest.mark.parametrize(
    "options", [{"nodes": [URL]}, {"kubernetes": {"namespace": "a"}}, {"procedure": QuorumOptions()}]
)
def test_only_a_restore_of_inventory_hosts_asks_those_without_an_address(settings, options):
    settings.hosts.append(Host("vault-2", OTHER))
    assert discovery.list_hosts_to_ask(settings) == ["vault-1"]
    assert discovery.list_hosts_to_ask(replace(settings, **options)) == []


@pytest.fixture
def interrupted(settings, start):
    found = discovery.complete_hosts(settings, [answer("https://api-1:8300")], HOSTVARS)
    context = start(nodes=[], hosts=found.hosts)
    context.save({"written": context.nodes})
    return context


def test_the_later_steps_have_the_address_and_the_unit(settings, interrupted):
    context = opening.resume(settings, interrupted.terminal, {"journal": interrupted.journal.dump()})
    (operation,) = on_nodes(context, [context.settings.hosts[0].url], "start")
    assert (operation["host"], operation["settings"]) == ("vault-1", {"unit": "secrets"})


def test_a_resumed_run_recalls_a_server_that_it_has_stopped(settings, interrupted):
    assert discovery.complete_hosts(settings, [answer(None)], HOSTVARS).hosts == interrupted.settings.hosts


def test_another_host_with_the_same_name_does_not_get_the_recalled_address(settings, interrupted):
    assert find_urls(settings, answer(OTHER, address=FOREIGN)) == [OTHER]


@pytest.mark.parametrize(
    ("name", "target", "on_host", "is_used"),
    [
        ("inside", None, [OWN], True),
        ("inside", None, ["127.0.1.1"], True),
        ("inside", None, [OWN, FOREIGN], False),
        ("vault-2", None, [OWN], False),
        ("inside", OWN, [], True),
        ("api-1", "vault-2", [OWN], False),
        ("inside", "localhost", [OWN], True),
        ("inside", "localhost", [FOREIGN], False),
        ("inside", "localhost", [], False),
        ("unresolved", "localhost", [], True),
    ],
)
def test_a_name_counts_where_ssh_or_the_resolve_option_leads(settings, monkeypatch, name, target, on_host, is_used):
    monkeypatch.setattr(Route.detour, "resolve", lambda *_arguments: on_host)
    settings = replace(settings, resolve={f"{name}:8200": f"{target}:18200"} if target else {})
    report = discovery.Report("vault-1", "unresolved", [OWN], "", "")
    assert report.owns(f"https://{name}:8200", settings) == is_used


def test_the_request_to_a_copy_does_not_go_through_production(settings):
    settings = replace(settings, hosts=[Host("vault-1", URL)])
    assert settings.list_node_hosts() == replace(settings, nodes=[URL]).list_node_hosts() == ["vault-1"]
    assert replace(settings, nodes=[OTHER]).list_node_hosts() == []

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rotate and rebuild real SPIRE servers while workloads on two agents use mutual TLS ten times a second.

To record the answers for tests/unit/pki/test_spire.py again, set SPIRE_RECORD=1.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire_clients import fetch_svid
from lab.lab import Lab
from lab.processes import wait_for
from lab.spire import TIMEOUT, Domain, SpireServer, Traffic, trust_domain
from unit.modules.runner import Runner

Capture = pytest.CaptureFixture[str]

RECORDING = Path(__file__).parents[1] / "unit" / "pki" / "spire_answers.json"
SHORT = {"agent_ttl": "60s", "default_x509_svid_ttl": "60s"}


@pytest.fixture
def domain(lab: Lab) -> Iterator[Domain]:
    with trust_domain(lab.postgres) as created:
        yield created


def ca_issuer(capsys: Capture, server: SpireServer) -> Runner:
    options = {"spire_server": server.program, "spire_socket": str(server.socket), "spire_timeout": TIMEOUT}
    return Runner(capsys, "ca_issuer", provider="spire", confirm=True, **options)


def apply(run: Runner, **options: Any) -> dict[str, Any]:
    result = run(**options)
    assert not result.get("failed"), result["msg"]
    assert result["changed"]
    return result


def switch(server: SpireServer) -> str:
    """Activate a new authority without the module, and return the ID of the old one."""
    server.run("localauthority", "x509", "prepare")
    server.run("localauthority", "x509", "activate", "-authorityID", server.slot("prepared"))
    return server.slot("old")


def report(capsys: Capture, title: str, traffic: Traffic) -> None:
    traffic.wait()
    with capsys.disabled():
        print(f"\nSPIRE, {title}: {traffic}")
    assert traffic.failures() == []


def renew_workloads(server: SpireServer, traffic: Traffic) -> None:
    """Prove that each agent can still get SVIDs: a changed entry makes the agent replace the SVID."""
    before = {workload.address: fetch_svid(workload.address) for workload in traffic.workloads}
    entries = server.ask("entry", "show")["entries"]
    for entry in entries:
        parent, name = ("spiffe://{trust_domain}{path}".format(**entry[key]) for key in ("parent_id", "spiffe_id"))
        options = ["-parentID", parent, "-spiffeID", name, "-selector", f"unix:uid:{os.getuid()}"]
        server.run("entry", "update", "-entryID", entry["id"], *options, "-x509SVIDTTL", "3000")
    wait_for("new SVIDs", lambda: all(fetch_svid(address) != pem for address, pem in before.items()), TIMEOUT)


def test_rotation_never_fails_a_handshake(domain: Domain, capsys: Capture) -> None:
    server = domain.server(**SHORT)
    agents = [domain.agent(server, "a"), domain.agent(server, "b", join_token=True)]
    # These SVIDs outlive the test, so only the taint replaces them.
    traffic = domain.traffic(server, *agents, ttl=3600)
    run, old = ca_issuer(capsys, server), server.slot("active")
    new = run.check_and_apply_twice(state="prepared")[1]["issuer"]["id"]
    run.check_and_apply_twice(state="active", name=new.upper())
    assert old in run.fails(state="prepared")["msg"]
    assert "can be valid for 3600 s" in run.fails(state="retired", name=old)["msg"]
    assert server.taints() == [False, False]
    addresses = [f"127.0.0.1:{server.port}", *(workload.address for workload in traffic.workloads)]
    run.check_and_apply_twice(state="retired", name=old, spire_workloads=addresses)
    assert server.taints() == [False]
    for agent in agents:
        agent.stop()
        agent.start(TIMEOUT)
    renew_workloads(server, traffic)
    report(capsys, "rotation", traffic)


def test_stopped_agent_is_named_and_a_killed_run_resumes(domain: Domain, capsys: Capture) -> None:
    server = domain.server(**SHORT)
    agents = [domain.agent(server, "a"), domain.agent(server, "b", join_token=True)]
    traffic = domain.traffic(server, *agents)
    run, old = ca_issuer(capsys, server), server.slot("active")
    new = apply(run, state="prepared")["issuer"]["id"]
    stopped = domain.agent(server, "c")
    stopped.stop()
    assert stopped.spiffe_id in run.fails(state="active", name=new, spire_timeout=1)["msg"]
    assert server.slot("active") == old
    stopped.start(TIMEOUT)
    apply(run, state="active", name=new)

    arguments = json.dumps({"ANSIBLE_MODULE_ARGS": {**run.options, "state": "retired", "name": old}})
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with subprocess.Popen([sys.executable, "-m", run.module.__name__, arguments], env=environment) as killed:
        try:
            wait_for("the taint", lambda: True in server.taints(), TIMEOUT)
        finally:
            killed.kill()
    serial = server.serials()[stopped.spiffe_id]
    wait_for("a renewal", lambda: server.serials()[stopped.spiffe_id] != serial, TIMEOUT)
    stopped.stop()
    message = run.fails(state="retired", name=old, spire_timeout=70)["msg"]
    assert [agent.spiffe_id in message for agent in (*agents, stopped)] == [False, False, True]
    assert server.taints() == [True, False]

    stopped.start(TIMEOUT)
    apply(run, state="retired", name=old)
    assert server.taints() == [False]
    report(capsys, "rotation with a stopped agent and a killed run", traffic)


def test_shared_datastore_and_peers(lab: Lab, domain: Domain, capsys: Capture) -> None:
    first, second = domain.server("first", default_x509_svid_ttl="30s"), domain.server("second")
    agent, banned = domain.agent(second, "a"), domain.agent(second, "b")
    second.run("agent", "ban", "-spiffeID", banned.spiffe_id)
    domain.register(second, agent, "nested", "-downstream")
    with trust_domain(lab.postgres, "peer.example") as peer:
        first.run("bundle", "set", "-id", "spiffe://peer.example", stdin=peer.server().run("bundle", "show"))
    run = ca_issuer(capsys, first)
    new = apply(run, state="prepared")["issuer"]["id"]
    assert "peer.example, spiffe://example.org/nested" in run.fails(state="active", name=new)["msg"]
    peers = ["peer.example", "spiffe://example.org/nested"]
    message = run.fails(state="active", name=new, spire_checked_peers=peers, spire_timeout=1)["msg"]
    assert (agent.spiffe_id in message, banned.spiffe_id in message) == (True, False)
    for foreign in (second.slot("active"), switch(second)):
        assert "in no slot of this server" in run.fails(state="retired", name=foreign)["msg"]
    assert True not in first.taints()


def test_rebuild_from_keys_and_datastore_never_fails_a_handshake(domain: Domain, capsys: Capture) -> None:
    server = domain.server(agent_ttl="120s")
    agents = [domain.agent(server, "a"), domain.agent(server, "b")]
    traffic = domain.traffic(server, *agents)
    with_token = domain.agent(server, "c", join_token=True)
    authority, serials = server.slot("active"), server.serials()
    server.stop()
    keys = server.keys.read_bytes()
    domain.back_up_datastore()
    server.start(TIMEOUT)
    # A real backup is older than the SVIDs of the agents.
    wait_for("renewals", lambda: not set(serials.values()) & set(server.serials().values()), TIMEOUT)

    server.kill()
    shutil.rmtree(server.directory)
    traffic.wait(30)
    domain.restore_datastore()
    server.directory.mkdir()
    server.keys.write_bytes(keys)
    server.start(TIMEOUT)

    assert not ca_issuer(capsys, server)(state="active", name=authority)["changed"]
    renew_workloads(server, traffic)
    report(capsys, "rebuild", traffic)
    wait_for("the exit of the agent with a join token", lambda: not with_token.running, TIMEOUT)


def test_rebuild_without_the_keys_cuts_off_the_agents(domain: Domain) -> None:
    server = domain.server()
    agent, authority = domain.agent(server, "a"), server.slot("active")
    server.kill()
    shutil.rmtree(server.directory)
    server.start(TIMEOUT)
    assert server.slot("active") != authority
    wait_for("the exit of the agent", lambda: not agent.running, TIMEOUT)
    assert "unknown authority" in agent.log_tail()
    # The agent prefers the bundle in its data to the bootstrap bundle.
    (agent.directory / "bootstrap.pem").write_text(server.run("bundle", "show"))
    for name in ("agent-data.json", "keys.json"):
        (agent.directory / name).unlink()
    agent.start(TIMEOUT)


def test_authority_with_an_upstream_is_activated_but_not_retired(domain: Domain, capsys: Capture) -> None:
    key, root = domain.directory / "upstream.key", domain.directory / "upstream.pem"
    request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=root"]
    subprocess.run(["openssl", *request, "-keyout", key, "-out", root], capture_output=True, check=True)
    domain.plugins = f'UpstreamAuthority "disk" {{ plugin_data {{ key_file_path="{key}" cert_file_path="{root}" }} }}'
    server = domain.server()
    # The root stays the same, so even a stopped agent has it.
    domain.agent(server, "a").stop()
    run = ca_issuer(capsys, server)
    run.check_and_apply_twice(state="active", name=apply(run, state="prepared")["issuer"]["id"])
    assert "spire-server upstreamauthority" in run.fails(state="retired", name=server.slot("old"))["msg"]


def test_recorded_answers_have_the_format_of_the_real_server(domain: Domain) -> None:
    server = domain.server()
    agents = [domain.agent(server, name) for name in ("a", "b", "banned")]
    server.run("agent", "ban", "-spiffeID", agents[2].spiffe_id)
    domain.register(server, agents[0], "web")
    domain.register(server, agents[1], "db", "-x509SVIDTTL", "5400")
    server.run("entry", "create", "-node", "-spiffeID", "spiffe://example.org/all", "-selector", "x509pop:ca:any")
    answers: dict[str, Any] = {}

    def record(phase: str) -> None:
        commands = ("localauthority x509 show", "bundle show", "bundle list", "agent list", "entry show")
        answers[phase] = {command: server.ask(*command.split()) for command in commands}
        answers["time"] = int(time.time())
        minted = server.ask("x509", "mint", "-spiffeID", "spiffe://example.org/custodes/probe")
        answers[phase]["x509 mint"] = [{"x509_svid": svid["x509_svid"]} for svid in minted]

    record("fresh")
    server.run("localauthority", "x509", "prepare")
    record("prepare")
    # The agents must have the new root before the server uses it.
    for agent in agents[:2]:
        agent.stop()
        agent.start(TIMEOUT)
    server.run("localauthority", "x509", "activate", "-authorityID", server.slot("prepared"))
    record("activate")
    serials = set(server.serials().values()) - {""}
    server.run("localauthority", "x509", "taint", "-authorityID", server.slot("old"))
    wait_for("renewals", lambda: not serials & set(server.serials().values()), TIMEOUT)
    record("taint")
    server.run("localauthority", "x509", "revoke", "-authorityID", server.slot("old"))
    record("revoke")
    if os.environ.get("SPIRE_RECORD"):
        RECORDING.write_text(json.dumps(answers, indent=1, sort_keys=True) + "\n")
    assert list_fields(answers) == list_fields(json.loads(RECORDING.read_text()))


def list_fields(value: Any, path: str = "") -> set[str]:
    if isinstance(value, dict):
        return {field for key, item in value.items() for field in list_fields(item, f"{path}.{key}")}
    if isinstance(value, list):
        return {field for item in value for field in list_fields(item, f"{path}[]")}
    return {f"{path}: {type(value).__name__}"}

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a recovery onto simulated blank hosts, up to its first change. tests/rebuild has the rest, on real hosts."""

import json
import sys
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.large_files import identify
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import exposure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.takeover import choose_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import end_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import (
    Context,
    Terminal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import (
    plan_steps,
    survey,
    takeover_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import RebuildRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import preflight_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import Route
from lab.archives import write_archive
from lab.pki import Authority
from lab.recovery_settings import change_settings, make_settings
from unit.vault.recovery.forms import screen

IP, OLD_URL = "198.51.100.1", "http://192.0.2.1:8200"
CONFIG = """
storage "raft" { path = "/data" }
listener "tcp" { address = "192.0.2.1:8200" tls_disable = true }
seal "awskms" { secret_key = "@withheld:key@" }
"""
SERVER = {
    "product": "Vault",
    "version": "2.0.1",
    "service": "vault",
    "program": "/vault",
    "port": 8200,
    "tls": [],
    "names": ["192.0.2.1"],
    "data_path": "/data",
    "account": {"name": "vault"},
    "seal_variables": [],
    "gaps": [],
    "rotated_logs": [],
    "needs": [{"name": "key", "description": "the key", "is_file": False, "is_for_seal": True}],
    "entries": [
        {"kind": "large", "path": "/vault", "sha256": "saved", "size": 1, "machine": "x86_64"},
        {"kind": "config", "path": "/vault.hcl", "content": CONFIG},
    ],
}
TWO_DAYS_AGO = (datetime.now(timezone.utc) - timedelta(days=2)).isoformat()
LIVING = [{"url": OLD_URL, "cluster_id": "prod"}]


def answer(host="a", **changes):
    facts = {"state": "blank", "evidence": "", "problems": [], "machine": "x86_64", "addresses": [IP], "ip": IP}
    facts |= {"resolved": {"a": [], "b": []}, "free_bytes": 2**40, "secret_files": [], "large_files": ["saved"]}
    facts |= {"has_firewall": False, "can_isolate": True, "has_log_mount": False}
    report = {"survey": facts, "origin_responses": [], "given_secrets": ["key"], "chain": "", "root": "", "ca": ""}
    for name, value in changes.items():
        (report if name in report else facts)[name] = value
    return {"item": {"host": host}, "report": report}


@pytest.fixture
def network(monkeypatch):
    """Simulate the controller's name resolution, and the answers of the new nodes."""
    simulated = SimpleNamespace(resolved=[], cluster_id=None)
    monkeypatch.setattr(survey, "resolve_name", lambda _name: simulated.resolved)
    monkeypatch.setattr(plan_steps, "query_nodes", lambda *_arguments: [vars(simulated)])
    monkeypatch.setattr(Context, "observe", lambda _self: {})
    return simulated


@pytest.fixture
def start(tmp_path, network):
    def start(*answers, url="", version="2.0.1", **options):
        hosts = [Host(one["item"]["host"], url) for one in answers]
        store = {"type": "filesystem", "path": str(tmp_path)}
        settings = change_settings(
            make_settings(str(tmp_path / "recovery"), "latest", hosts=hosts, store=store),
            **{"takeover": False, **options},
        )
        progress = RebuildRun({"old": SERVER})
        settings = survey.accept_hosts(settings, progress, answers, {"a": {}, "b": {}})
        context = opening.start(settings, Terminal(print, print))
        context.journal.put(progress)
        context.run.done.append("choose")
        manifest = {"cluster_id": "prod", "vault_version": version}
        chosen = {"name": "one.snap", "path": "/one.snap", "manifest": manifest, "passport": {"seal_type": "awskms"}}
        context.save({"chosen": chosen})
        return context

    return start


def advance(context, **replies):
    """Answer the questions. Return the first step that needs a host, or the error."""
    context.terminal = replace(context.terminal, ask=lambda question: replies.get(question["name"]))
    result = procedures.advance(context, 2)
    return result.get("msg") or result["request"]["step"]


@pytest.mark.parametrize(
    ("url", "on_controller", "on_host", "address"),
    [
        ("", [IP], [IP], "a"),
        ("", [], [IP], IP),
        ("", [IP], [], IP),
        ("", [IP], ["127.0.1.1"], IP),
        ("", [IP, "192.0.2.1"], [IP], IP),
        (OLD_URL, [], [], IP),
    ],
)
def test_a_node_gets_only_an_address_that_leads_everyone_to_it(start, network, url, on_controller, on_host, address):
    network.resolved = on_controller
    assert start(answer(resolved={"a": on_host}), url=url).nodes == [f"http://{address}:8200"]


def test_the_operators_certificate_chooses_the_address(start, network, tmp_path):
    network.resolved, authority = [IP], Authority(tmp_path / "ca")
    for_ip, for_other = (authority.issue("x", [name])[0].read_text() for name in (IP, "other"))
    assert start(answer(resolved={"a": [IP]}, chain=for_ip)).nodes == [f"http://{IP}:8200"]
    with pytest.raises(RecoveryError, match="vault_server_tls_cert"):
        start(answer(chain=for_other))


@pytest.mark.parametrize(
    ("olds", "new", "client", "takeover", "is_refused"),
    [
        (["lb.test", "lb.test"], [], "lb.test", True, True),
        (["lb.test", "lb.test"], ["lb.test"], "lb.test", True, False),
        (["lb.test", "lb.test"], [], "lb.test", False, False),
        (["old.test", "old.test"], [], "lb.test", True, False),
        (["one.test", "two.test"], [], "one.test", True, False),
        (["198.51.100.9"], [], "198.51.100.9", True, False),
    ],
)
def test_the_operators_certificate_needs_the_name_that_the_clients_verify(
    start, tmp_path, olds, new, client, takeover, is_refused
):
    authority = Authority(tmp_path / "ca")
    report = answer(chain=authority.issue("x", [IP, *new])[0].read_text(), addresses=[IP, "198.51.100.9"])
    context = start(report, takeover=takeover, client_addr=f"https://{client}")
    for number, name in enumerate(olds):
        tls = [{"old_certificate": authority.issue("x", [name])[0].read_text()}]
        context.journal.get(RebuildRun).servers[f"old{number}"] = SERVER | {"tls": tls}
    context.run.done.append("ask_server_secrets")
    context.journal.get(RebuildRun).installs = True
    outcome = advance(context)
    assert f"it lacks {client}" in outcome if is_refused else outcome == "install_servers"


@pytest.mark.parametrize("state", ["running", "has_data", "stopped"])
def test_a_host_with_a_server_is_never_built(start, state, tmp_path):
    occupied = answer("b", state=state, evidence="EVIDENCE", ip="198.51.100.2")
    settings = make_settings(str(tmp_path / "recovery"), "latest")
    assert not survey.finds_blank_host(settings, [occupied])
    assert ("EVIDENCE" in "".join(survey.list_stopped(settings, [occupied]))) == (state != "running")
    with pytest.raises(RecoveryError, match="on b, EVIDENCE"):
        start(answer(state="unused"), occupied)


def test_a_server_that_an_unfinished_recovery_has_emptied_is_not_replaced(start):
    unused = answer(state="unused")
    context = start(unused)
    assert survey.finds_blank_host(context.settings, [unused])
    context.journal.record_facts(written=["a"])
    assert not survey.finds_blank_host(context.settings, [unused])


@pytest.mark.parametrize(
    ("variable", "typed", "expected"),
    [(False, None, False), (None, "rehearsal", False), (None, "takeover", True), (True, None, True)],
)
def test_only_the_operator_makes_a_run_a_takeover(start, variable, typed, expected):
    context = start(answer(), takeover=variable)
    assert advance(context, takeover=typed) == "install_servers"
    assert context.takes_over is expected


@pytest.mark.parametrize(
    ("host", "options", "advice"),
    [
        ({"machine": "aarch64"}, {}, "vault_binary"),
        ({"large_files": []}, {}, "vault_binary"),
        ({}, {"version": "2.1.0"}, "vault_binary"),
        ({}, {"takeover": None}, "-e vault_recovery_takeover=true"),
        ({"can_isolate": False}, {"accept_risks": ["leases"]}, "not_isolated"),
        ({"given_secrets": []}, {}, "vault_recovery_server_secrets"),
        ({}, {"seal_lost": True}, "vault_escrow_stores"),
        ({"origin_responses": LIVING}, {}, "add: -e vault_recovery_origin_isolated=true"),
        ({"origin_responses": LIVING}, {"origin_isolated": True, "takeover": True}, "Stop the source cluster"),
    ],
)
def test_a_run_stops_before_its_first_change(start, host, options, advice):
    message = advance(start(answer(**host), **options))
    assert advice in message
    assert "changed no node" in message


def test_a_server_that_runs_as_root_gets_no_rules_that_would_cut_off_ssh(start, monkeypatch):
    monkeypatch.setitem(SERVER, "account", {"name": "root"})
    assert "not_isolated" in advance(start(answer()))
    context = start(answer(), accept_risks=["not_isolated"])
    assert advance(context) == "install_servers"
    assert context.run.request["operations"][0]["options"]["reachable"] == []


@pytest.mark.parametrize("takeover", [True, False])
def test_only_a_rehearsal_is_isolated_and_needs_no_risk_for_its_leases(start, takeover):
    context = start(answer(), takeover=takeover, reachable=["hsm:1792"])
    chosen = context.state["chosen"]
    chosen["passport"]["leases"] = {"database/creds/app": 1}
    chosen["manifest"]["dependencies"] = {"audit_devices": [{"address": "logs:514"}, {"address": "/run/socket"}]}
    if takeover:
        assert "database/creds/app" in advance(context)
        context = start(answer(), takeover=True, reachable=["hsm:1792"])
    assert advance(context) == "install_servers"
    reachable = [f"http://{IP}:8200", f"{IP}:8201", "logs:514", "hsm:1792"]
    assert context.run.request["operations"][0]["options"]["reachable"] == ([] if takeover else reachable)


@pytest.mark.parametrize(
    ("takeover", "is_isolated", "kinds"),
    [(False, True, []), (False, False, ["Risk"]), (True, True, ["OpenPoint"]), (True, False, [])],
)
def test_the_hosts_must_show_the_isolation_that_fits_the_purpose(start, takeover, is_isolated, kinds):
    context = start(answer(), takeover=takeover)
    context.save({"rebuild": {}})
    findings = preflight_steps._check_isolation(context, [{"item": "a", "is_isolated": is_isolated}])
    assert [type(finding).__name__ for finding in findings] == kinds


def test_the_name_of_the_risk_also_makes_the_nodes_a_copy(start):
    context = start(answer(origin_responses=LIVING), accept_risks=["living_source"])
    assert advance(context) == "install_servers"
    assert context.settings.origin_isolated


def test_the_answers_replace_the_program_and_stay_out_of_the_journal(start):
    with Path(sys.executable).open("rb") as file:
        program = identify(file)
    context = start(answer(machine=program["machine"], large_files=[], given_secrets=[]))
    assert advance(context, binary=sys.executable, **{"secret key": "hush"}) == "install_servers"
    assert list(context.run.request["operations"][0]["options"]["files"]) == [program["sha256"]]
    assert "hush" not in (context.directory / "journal.json").read_text()


@pytest.mark.parametrize(
    ("state", "restore", "cluster_id", "step"),
    [
        ("building", None, None, "install_servers"),
        ("building", "done", None, "inspect"),
        ("building", None, "made by hand", "inspect"),
        ("blank", "done", None, "install_servers"),
    ],
)
def test_a_resumed_run_installs_only_until_a_node_has_data(start, network, state, restore, cluster_id, step):
    network.cluster_id, context = cluster_id, start(answer(state=state))
    context.state["restore"] = restore
    assert advance(context) == step


def test_a_run_that_was_killed_in_the_takeover_resumes_with_its_snapshot(start):
    killed = start(answer())
    takeover_steps.describe_takeover(killed)
    killed.save()
    assert start(answer(state="building")).settings.snapshot == "one.snap"


@pytest.mark.parametrize(("is_incomplete", "step"), [(False, "wait_redundant"), (True, "leave_note")])
def test_built_hosts_get_the_note_of_the_restore_even_without_their_agents(start, is_incomplete, step):
    context = start(answer(), takeover=True)
    advance(context)
    context.run.done.append("postcheck")
    assert procedures.RECOVERY.decide(context).code == "move_clients"
    context.run.done.append("move_clients")
    assert procedures.RECOVERY.decide(context).code == "take_over"
    context.run.done.append("take_over")
    context.state["has_incomplete_takeover"] = is_incomplete
    assert procedures.RECOVERY.decide(context).code == step


@pytest.mark.parametrize("takeover", [True, False])
def test_one_command_renews_the_watchers_that_the_kit_or_the_backup_knows(start, takeover):
    context = start(answer(), takeover=takeover)
    advance(context)
    context.state["rebuild"]["companions"] = ["custodes-detection.timer", "vector.service"]
    context.state["chosen"]["manifest"]["companions"] = ["prometheus-node-exporter.service", {"forged": "unit"}]
    steps = end_steps.describe_situation(context).watchers
    command = "ansible-playbook -i inventory {0}.deploy_host_detection {0}.deploy_monitoring".format(
        "custodes.security_dr"
    )
    assert [(step.command, "vector" in step.advice) for step in steps] == [(command, False), ("", True)] * takeover


@pytest.mark.parametrize(
    ("changes", "is_closed"),
    [
        ({}, True),
        ({"wish": ["previous", ""]}, False),
        ({"wish": ["latest", "prod"]}, False),
        ({"nodes": [OLD_URL]}, False),
        ({"finished_at": "2020-01-01T00:00:00Z"}, False),
        ({"clients": {"url": "", "served_at": None, "problem": ""}, "finished_at": TWO_DAYS_AGO}, False),
        ({"finished_at": TWO_DAYS_AGO}, True),
    ],
)
def test_only_the_same_command_closes_an_open_point_in_place_of_a_restore(start, changes, is_closed):
    context = start(answer(), takeover=True)
    context.journal.put(RebuildRun())
    context.run.done.clear()
    record = {"format": 2, "restore": "done", "nodes": context.nodes, "wish": ["latest", ""]}
    record |= {
        "finished_at": datetime.now(timezone.utc).isoformat(),
        "clients": {"served_at": None, "problem": "refused"},
    }
    (context.directory / "recovery-20200101T000000Z.json").write_text(json.dumps(record | changes))
    assert (procedures.RECOVERY.decide(context).code == "close_record") is is_closed


OLD, NEW, TYPED = ({"access_key": name, "secret_key": name} for name in ("old", "new", "typed"))
BUCKET = {"type": "s3", "bucket": "backups"}
READING_KIT = {"vault_recovery_store": BUCKET | OLD, "vault_kit_store_credentials": OLD}


@pytest.fixture
def notes(monkeypatch):
    """Simulate a store in which the key OLD only reads. Return a list for the notes."""
    monkeypatch.setattr(exposure, "find_write_refusal", lambda store: "Denied." * (store["access_key"] == "old"))
    monkeypatch.setattr(exposure, "_find_ability", lambda store: "write" * (store["access_key"] != "old"))
    return []


@pytest.mark.parametrize(
    ("only_reads", "used", "expected", "kit_can_write"),
    [
        (False, OLD, {}, False),
        (False, NEW, {"store_credentials": NEW}, True),
        (False, {**NEW, "session_token": "t"}, {"store_credentials": TYPED}, True),
        (False, {}, {"store_credentials": TYPED}, True),
        (True, OLD, {"store_credentials": TYPED}, False),
        (True, NEW, {"store_credentials": TYPED, "kit_store_credentials": NEW}, True),
    ],
)
def test_the_agents_of_a_takeover_get_a_lasting_key_that_writes(notes, only_reads, used, expected, kit_can_write):
    kit = READING_KIT | {"vault_kit_store_credentials": OLD if only_reads else {}}
    assert (
        choose_keys(kit, {"vault_recovery_store": BUCKET | used}, lambda _question: "typed", notes.append) == expected
    )
    assert ["thief" in note for note in notes] == [True] * kit_can_write


@pytest.mark.parametrize("variables", [{}, {"vault_store_credentials": OLD}])
@pytest.mark.parametrize(("last", "expected"), [("typed", {"store_credentials": TYPED}), ("", {}), (None, {})])
def test_a_takeover_asks_again_for_a_key_that_cannot_write(notes, variables, last, expected):
    answers = iter([] if variables else OLD.values())
    assert (
        choose_keys(READING_KIT, READING_KIT | variables, lambda _text: next(answers, last), notes.append) == expected
    )
    assert ["Denied" in note for note in notes] == [True] * (not expected)


def test_a_takeover_keeps_a_key_that_it_cannot_test(notes, monkeypatch):
    def fail(_store):
        raise StoreError("Timeout.")

    monkeypatch.setattr(exposure, "find_write_refusal", fail)
    assert choose_keys(READING_KIT, {}, lambda _question: "typed", notes.append) == {"store_credentials": TYPED}
    assert ["Timeout" in note for note in notes] == [True]


def test_a_replaced_node_gets_the_key_of_the_living_ones_without_a_question():
    assert choose_keys(READING_KIT, READING_KIT, pytest.fail, pytest.fail, has_agents=True) == {}


def test_with_ssh_only_the_hosts_need_to_resolve_the_name_of_the_certificate(start, monkeypatch, tmp_path):
    report = answer(resolved={"a": [IP]}, chain=Authority(tmp_path / "ca").issue("x", ["a"])[0].read_text())
    with pytest.raises(RecoveryError, match="vault_server_tls_cert"):
        start(report)
    monkeypatch.setattr(Route.detour, "has_host", lambda _host: True)
    assert start(report).nodes == ["http://a:8200"]


def test_the_summary_lists_what_is_left_to_do(start, monkeypatch):
    monkeypatch.setitem(SERVER, "rotated_logs", ["/log/audit.log"])
    context = start(answer())
    advance(context)
    record = build_record(context.journal, RunResult("recovered", 60), datetime.now(timezone.utc))
    assert screen(record).count("/log/audit.log") == 1


def test_a_wrong_login_path_stops_the_recovery_before_a_host_is_changed(start, tmp_path):
    context, snapshot = start(answer(), drop_leases=["auth/approle"]), tmp_path / "one.snap"
    write_archive(snapshot, [("sys/expire/id/auth/approle/login/h1", b"lease")])
    context.state["chosen"].update(path=str(snapshot), sha256=verify_file(snapshot).sha256)
    assert "auth/approle/login" in advance(context)


@pytest.mark.parametrize("has_program", [True, False])
def test_one_plan_comes_before_the_first_question(start, has_program):
    with Path(sys.executable).open("rb") as file:
        lacks_program = {"machine": identify(file)["machine"], "large_files": []}
    context, screen = start(answer(**({} if has_program else lacks_program))), []
    context.state["chosen"]["passport"]["sealed_namespaces"] = 1
    replies = {"seal": "yes", "binary": sys.executable, "takeover": "takeover"}

    def ask(question):
        screen.append("QUESTION")
        return replies[question["name"]]

    context.terminal = Terminal(screen.append, screen.append, ask=ask)
    assert procedures.advance(context, 2)["request"]["step"] == "install_servers"
    plan, _question, rest = " ".join(screen).partition("QUESTION")
    for fact in ("1 blank host", "one.snap", "writes are lost", "as on old", "own seal: 1", "In a rehearsal"):
        assert (plan.count(fact), fact in rest) == (1, False), screen
    assert (" The program is " in rest) is not has_program
    assert "/vault.hcl" not in plan + rest


@pytest.mark.parametrize(
    ("second", "used", "expected"),
    [({}, OLD, TYPED), ({"endpoint_url": "https://other"}, OLD, None), ({"endpoint_url": "https://other"}, NEW, NEW)],
    ids=["same server", "no answer", "key in vault_store"],
)
def test_a_takeover_finds_the_writing_key_of_a_second_store(notes, second, used, expected):
    second = {"type": "s3", "bucket": "second", **second}
    kit = READING_KIT | {
        "vault_recovery_store": [BUCKET | OLD, second | OLD],
        "vault_protect_further_keys": {"s3://second": True},
    }
    given = {"vault_recovery_store": [BUCKET | OLD, second | used]}
    keys = choose_keys(kit, given, lambda question: "typed" if "s3://backups" in question else None, notes.append)
    assert keys.get("further_store_credentials", {}).get("s3://second") == expected

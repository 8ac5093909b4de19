# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command of a takeover runs again, while the first node is down. The nodes and the clients are simulated."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import end_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.inventory import Inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import (
    client_steps,
    plan_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report import next_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CANARY_STEP,
    read_record,
)
from lab.recovery_settings import change_settings, make_terminal
from unit.vault.recovery.test_report import DATA
from unit.vault_api import fake
from unit.vault_api.fake import OTHER, URL

FRONT = "https://vault.test"
HOSTS = [Host("a", URL), Host("b", OTHER)]
UNKNOWN = [Host("a", ""), Host("b", "")]


@pytest.fixture
def take_over(start, vault, monkeypatch):
    """Return a function that writes the record of a takeover, in which no client has worked."""
    monkeypatch.setattr(end_steps, "require_canary_step", lambda _journal: None)
    vault.on("GET", "sys/health", raises=requests.ConnectionError("refused"), at=URL)
    fake.node(vault, OTHER)

    def finish(url=FRONT, exposed=(), **options):
        context = start(nodes=[], hosts=HOSTS, production=HOSTS, takeover=True, **options)
        context.terminal = make_terminal(print)
        now = datetime.now(UTC).isoformat()
        facts = {"snapshot": DATA["snapshot"], "restore": "done", "secrets": DATA["secrets"], "readable_at": now}
        facts |= {"restored_cluster_id": fake.HEALTH["cluster_id"], "backups": {"running": True, "detail": ""}}
        context.record(CANARY_STEP, facts)
        if url:
            client_steps._record(context, {"url": url, "served_at": None, "problem": "refused"})
        else:
            context.run.done.append("check_backups")
            procedures.RECOVERY.decide(context).perform(context)
        plan_steps.report_missing_firewall(context, exposed)
        end_steps.finish(context)
        return context.outcome["record"]

    return finish


@pytest.fixture
def repeat(tmp_path, monkeypatch):
    """Return a function that runs the same command. It stops at any request other than that for the firewalls."""

    def test(context, _canaries):
        assert context.nodes[0] == OTHER, "the login needs a node that runs"
        return {"url": FRONT, "served_at": datetime.now(UTC).isoformat(), "problem": ""}

    monkeypatch.setattr(client_steps, "_test", test)

    def run(firewalls=(), **options):
        given = {"hosts": UNKNOWN, "production": UNKNOWN, "takeover": True, "client_addr": FRONT, **options}
        settings, lines = change_settings(Settings(str(tmp_path), "/backups"), **given), []
        terminal = make_terminal(lines.append)
        context = opening.prepare(settings, terminal)
        context.inventory = Inventory(hostvars={"a": {}, "b": {}})
        result = procedures.advance(context, 1)
        if not result["ended"] and result["request"]["step"] == "close_record":
            operations = result["request"]["operations"]
            answers = [{"item": one, "has_firewall": one["host"] in firewalls} for one in operations]
            result = procedures.advance(opening.resume(settings, terminal, result), 2, answers)
        record = read_record(min(tmp_path.glob("recovery-*.json")))
        points = [remark["text"] for remark in record["remarks"] if remark["kind"] == "open_point"]
        return SimpleNamespace(result=result, record=record, points=points, output="\n".join(lines))

    return run


def test_a_stopped_node_does_not_keep_the_clients_open(take_over, repeat):
    take_over()
    closed = repeat()
    assert (closed.result.get("failed"), closed.points, closed.record["rto_met"]) == (None, [], True)


def test_addresses_without_the_cluster_are_not_taken_from_the_record(take_over, repeat, vault):
    take_over()
    fake.node(vault, OTHER, cluster_id="another")
    assert repeat().result["request"]["step"] == "discover"


def test_the_firewall_of_each_host_closes_its_part_of_the_open_point(take_over, repeat):
    take_over(exposed=["a", "b"])
    half = repeat(firewalls=["b"])
    assert (half.result["failed"], [text.endswith("none: a.") for text in half.points]) == (True, [True])
    closed = repeat(firewalls=["a"])
    assert (closed.result.get("failed"), closed.points) == (None, [])
    assert closed.record["rto_seconds"] == half.record["rto_seconds"]


@pytest.mark.parametrize("confirm", ["", "prod"])
def test_after_the_closing_run_only_a_command_that_confirms_a_cluster_restores(take_over, repeat, monkeypatch, confirm):
    checked = []
    monkeypatch.setattr(client_steps, "check_data", checked.append)
    take_over(confirm=confirm)
    assert repeat(confirm=confirm).points == []
    again = repeat(confirm=confirm)
    assert ("restores nothing" in again.output, len(checked)) == (not confirm, not confirm)


def test_a_takeover_without_an_address_meets_no_objective_until_a_later_run_has_one(take_over, repeat):
    record = take_over(url="")
    assert (record["rto_seconds"], record["rto_met"]) == (None, None)
    assert repeat().record["rto_met"] is True


@pytest.mark.parametrize(
    ("problem", "advice"),
    [
        ("the server's certificate is for another host name.", "Give the server at lb "),
        ("the TLS connection failed (EOF). If the listener requires client certificates, check yours.", "Point lb "),
    ],
)
def test_a_load_balancer_without_nodes_needs_no_certificate(problem, advice):
    assert next_steps.advise_on_clients("lb", ["a"], problem).startswith(advice)

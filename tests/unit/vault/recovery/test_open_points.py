# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery with an open point writes its record, and then fails. The server is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import canary_steps, end_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.redundancy_steps import (
    record_redundancy,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import JOURNAL_FILE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    DrillOptions,
    FailoverOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CANARY_STEP,
    read_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import audit_steps, decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.dead import NO_BACKEND
from lab.recovery_settings import make_terminal
from unit.vault.recovery.test_report import DATA
from unit.vault_api import fake
from unit.vault_api.fake import URL, errors

DENIED = (errors("permission denied"), 403)
DEAD = (errors(NO_BACKEND), 404)
FAULTS = {
    "audit device file/": ("POST", "sys/audit-hash/file", errors("unknown audit backend"), 400),
    "audit devices (permission denied": ("GET", "sys/audit", *DENIED),
    "mount db/ is unavailable": ("GET", "db", *DEAD),
    "connection db/config/main fails": ("POST", "db/reset/main", errors("connection refused"), 400),
    "connection db/config/main (permission denied": ("POST", "db/reset/main", *DENIED),
    "1 static role": ("GET", "db/static-roles", {"data": {"keys": ["app"]}}, 200),
    "mounts in the namespace team/": ("GET", "team/sys/mounts", *DENIED),
    "mount team/apps/ is unavailable": ("GET", "team/apps", *DEAD),
}


@pytest.fixture
def begin(start, vault, monkeypatch):
    """Return a function that returns a run whose canaries are read, on a cluster in which everything works."""
    monkeypatch.setattr(end_steps, "require_canary_step", lambda _journal: None)
    fake.node(vault, URL, 200, URL)
    vault.on("GET", "auth/token/lookup-self", {"data": {}})
    vault.on("GET", "sys/audit", {"data": {"file/": {}}}).on("POST", "sys/audit-hash/file", {"data": {}})
    for prefix, path, kind in (("", "db/", "database"), ("team/", "apps/", "custom")):
        vault.on("GET", f"{prefix}sys/mounts", {"data": {path: {"type": kind}}})
        vault.on("GET", f"{prefix}sys/auth", {"data": {}}).on("GET", prefix + path.rstrip("/"), {"help": ""})
    vault.on("GET", "sys/namespaces", {"data": {"keys": ["team/"]}}).on("GET", "team/sys/namespaces", errors(), 404)
    vault.on("GET", "db/config", {"data": {"keys": ["main"]}}).on("GET", "db/config/main", {"data": {}})
    vault.on("POST", "db/reset/main", {"data": {}}).on("GET", "db/static-roles", errors(), 404)

    def begin_with(**options):
        context = start(auth={"token": "t0ken"}, **options)
        context.terminal = make_terminal(print)
        snapshot = {**DATA["snapshot"], "key_counts": {"audit": 1, "namespaces": 1}}
        context.record(CANARY_STEP, {"snapshot": snapshot, "restore": "done", "secrets": DATA["secrets"]})
        return context

    return begin_with


def finish(context):
    """Return whether the run has failed, and the open points in its record."""
    canary_steps.postcheck(context)
    return write_record(context)


def write_record(context):
    end_steps.finish(context)
    record = read_record(next(context.directory.glob("recovery-*.json")))
    assert (record["status"], (context.directory / JOURNAL_FILE).exists()) == ("recovered", False)
    open_points = [remark["text"] for remark in record.get("remarks", ()) if remark["kind"] == "open_point"]
    return bool(context.outcome.get("failed")), open_points


def change(vault, method, path, body, status):
    vault.clear(method, path).on(method, path, body, status)


def test_a_healthy_cluster_with_namespaces_has_no_open_point(begin):
    assert finish(begin()) == (False, [])


@pytest.mark.parametrize("finding", FAULTS)
def test_a_dead_or_unchecked_part_fails_the_finished_recovery(begin, vault, finding):
    change(vault, *FAULTS[finding])
    has_failed, open_points = finish(begin())
    assert (has_failed, [finding in text for text in open_points]) == (True, [True])


def test_the_login_need_not_read_the_settings_of_a_connection(begin, vault, capsys):
    change(vault, "GET", "db/config/main", *DENIED)
    assert finish(begin()) == (False, [])
    assert "Not checked: whether db/config/main" in capsys.readouterr().out


def test_a_rehearsal_does_not_need_its_databases(begin, vault):
    change(vault, *FAULTS["connection db/config/main fails"])
    assert finish(begin(takeover=False)) == (False, [])


@pytest.mark.parametrize("procedure", [DrillOptions("id"), FailoverOptions("b", planned_only=True)])
def test_a_drill_gets_the_record_and_keeps_its_own_remarks(begin, vault, procedure):
    change(vault, *FAULTS["audit device file/"])
    context = begin(procedure=procedure)
    context.report(of_drill := OpenPoint("An earlier part has left this."))
    has_failed, open_points = finish(context)
    assert (has_failed, len(open_points), context.terminal.end_job()) == (False, 1, [of_drill])


def test_an_open_point_of_another_task_is_in_the_record(begin):
    context = begin()
    context.report(OpenPoint("The token t0ken is valid."))
    has_failed, [text] = finish(context)
    assert (has_failed, "t0ken" in text) == (True, False)


@pytest.mark.parametrize(("nodes", "timeout", "is_open"), [(3, 120, True), (1, 120, False), (3, 0, False)])
def test_missing_votes_are_open_only_if_the_run_could_get_them(begin, nodes, timeout, is_open):
    context = begin(redundancy_timeout=timeout)
    context.run.nodes = [URL] * nodes
    record_redundancy(context, 1, "the number of voters is 1")
    assert finish(context)[0] is is_open


FILE_DEVICE = {"data": {"file/": {"type": "file", "options": {"file_path": "/log/a"}}}}


@pytest.mark.parametrize(
    ("server", "open_point", "limit"),
    [
        ({"audit_devices": [""]}, "", ""),
        ({"audit_devices": ["/log does not exist"]}, "file/ cannot log to /log/a on a: /log does not exist.", ""),
        ({"msg": "No server."}, "", "a (No server)"),
        (None, "", "the nodes (not in the inventory)"),
    ],
)
def test_the_hosts_check_the_audit_devices_that_no_manifest_lists(begin, vault, server, open_point, limit):
    change(vault, "GET", "sys/audit", FILE_DEVICE, 200)
    context = begin()
    context.state["snapshot"]["manifest"] = None
    context.run.hosts = {URL: "a"} if server else {}
    canary_steps.postcheck(context)
    [step] = decide.check_audit(context.journal)
    operations = audit_steps.request_check(context)
    assert [one["options"]["devices"][0]["file_path"] for one in operations] == (["/log/a"] if server else [])
    context.answers = [{"item": one, "server": server} for one in operations]
    step.perform(context)
    limits = [f"whether the audit device file/ can log to /log/a on {limit}"] if limit else []
    assert context.state["postcheck"]["unchecked"] == limits
    has_failed, open_points = write_record(context)
    assert has_failed == bool(open_point)
    assert [open_point in text for text in open_points] == ([True] if open_point else [])


@pytest.mark.parametrize(
    "snapshot", [{"key_counts": {}}, {"manifest": {"dependencies": {"audit_devices": [{"path": "file/"}]}}}]
)
def test_listed_audit_devices_and_a_snapshot_without_a_salt_need_no_further_step(begin, snapshot):
    context = begin()
    context.state["snapshot"].update(snapshot)
    canary_steps.postcheck(context)
    assert list(decide.check_audit(context.journal)) == []

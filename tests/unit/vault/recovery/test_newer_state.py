# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator decides between two states, and the result names the newer one. The server is simulated."""

import re
import shlex
import shutil
from datetime import datetime, timezone
from unittest import mock

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import newer_command
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import loop
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.summary import verdict
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps,
    snapshot_choice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.decide import RESTORE
from lab.recovery_settings import make_terminal
from lab.stores import open_store
from unit.vault.catalog.test_roll_forward import SECRETS, Cluster
from unit.vault.catalog.test_two_events import amend
from unit.vault.raft_log.simulated_server import delete
from unit.vault_api.fake import URL

OLDER = 100


@pytest.fixture(params=[False, True], ids=["snapshots", "log"])
def cluster(tmp_path, request):
    cluster = Cluster(tmp_path / "store")
    cluster.back_up(named=request.param)
    write = cluster.ship if request.param else cluster.apply
    write(*map(delete, SECRETS))
    cluster.flagged = [cluster.back_up(named=request.param, flagged="it has fewer keys")]
    write(cluster.put("logical/b/later"))
    cluster.flagged.append(cluster.back_up(named=request.param, flagged="it has fewer keys"))
    if request.param:
        cluster.ship()
    return cluster


@pytest.fixture
def recover(start, cluster):
    """Run the playbook's first step, and return its context and whether it has asked."""

    def run(answer=None, *, check=False, **options):
        context = start(**{"snapshot": "latest", "store": cluster.options, "auth": {"token": "t0ken"}, **options})
        context.run.check_mode = check
        context.terminal = make_terminal(print, ask=lambda _question: answer)
        loop.advance(RESTORE, context, 1)
        return context, "state" in context.settings.typed

    return run


@pytest.mark.parametrize("is_directory", [False, True])
@pytest.mark.parametrize("answer", ["newer", "older"])
def test_only_the_operator_chooses_the_newer_state(recover, cluster, answer, is_directory):
    context, has_asked = recover(answer, snapshot=str(cluster.path) if is_directory else "latest")
    chosen = context.state["chosen"]
    expected = (cluster.index, False) if answer == "newer" else (OLDER, True)
    assert (has_asked, chosen["index"], "passed_over" in chosen) == (True, *expected)


@pytest.mark.parametrize("is_directory", [False, True])
def test_an_unattended_run_stops_until_a_setting_accepts_this_older_state(recover, cluster, is_directory):
    snapshot = str(cluster.path) if is_directory else "latest"
    outcome = recover(snapshot=snapshot)[0].outcome
    [name] = re.findall(r"custodes_accept_risks=(older_state:\S+\.snap)", outcome["msg"])
    assert recover(snapshot=snapshot, accept_risks=["older_state:other.snap"])[0].outcome["failed"]
    context, _has_asked = recover(snapshot=snapshot, accept_risks=[name])
    assert (context.outcome, context.state["chosen"]["index"]) == ({}, OLDER)


def test_a_named_state_and_a_rehearsal_meet_no_risk(recover):
    older = recover("older")[0].state["chosen"]
    for options in ({"snapshot": older["name"]}, {"snapshot": "2099-01-01T00:00:00Z"}, {"takeover": False}):
        assert recover(**options)[0].outcome == {}


def test_check_mode_shows_both_states_and_does_not_ask(recover, capsys):
    context, has_asked = recover(check=True)
    chosen, output = context.state["chosen"], capsys.readouterr().out
    assert not has_asked
    assert chosen["name"] in output
    [open_point] = context.end_job()
    assert f"vault_recovery_snapshot={chosen['passed_over'][0]['request']}" in open_point.text


@pytest.mark.parametrize("answer", ["newer", "older"])
def test_a_resumed_run_keeps_the_decision(recover, answer):
    first, _has_asked = recover(answer)
    sent = first.state["chosen"]
    first.save({"snapshot": sent, "restore": "begun"})
    with mock.patch.object(snapshot_choice, "starts_over", return_value=False):
        second, has_asked = recover()
    chosen = second.state["chosen"]
    assert (has_asked, chosen["sha256"], chosen.get("passed_over")) == (False, sent["sha256"], sent.get("passed_over"))


def test_a_run_that_has_changed_nothing_asks_again(recover):
    recover("newer")
    context, has_asked = recover("older")
    assert (has_asked, context.state["chosen"]["index"]) == (True, OLDER)


@pytest.mark.parametrize("cluster", [False], indirect=True)
def test_damage_never_turns_the_answer_into_the_older_state(recover, cluster):
    (cluster.path / cluster.flagged[1]).write_bytes(b"damaged")
    chosen = recover("newer")[0].state["chosen"]
    assert (chosen["name"], [one["reason"] for one in chosen["passed_over"]]) == (cluster.flagged[0], ["damaged"])
    (cluster.path / cluster.flagged[0]).write_bytes(b"damaged")
    (cluster.path.parent / "downloads" / cluster.flagged[0]).unlink()
    assert recover("newer")[0].outcome["failed"]


@pytest.mark.parametrize("cluster", [True], indirect=True)
def test_the_answer_does_not_exclude_a_log_whose_key_is_missing(recover, cluster):
    context, _has_asked = recover("newer", store={"type": "filesystem", "path": str(cluster.path)})
    assert [one["reason"] for one in context.state["chosen"]["passed_over"]] == ["log_unauthenticated"]


@pytest.fixture(params=["log_key", "no age key", "other age key"])
def keyless(request, tmp_path):
    """Return the settings of a run that lacks only the key of the newest state."""
    cluster = Cluster(tmp_path / "keyless")
    cluster.back_up(named=request.param == "log_key")
    store = {"type": "filesystem", "path": str(cluster.path)}
    if request.param == "log_key":
        cluster.ship(cluster.put("logical/b/later"))
        return {"store": store}
    old_key, new_key = pyrage.x25519.Identity.generate(), pyrage.x25519.Identity.generate()
    for key in [new_key] if request.param == "no age key" else [old_key, new_key]:
        cluster.apply(cluster.put("logical/b/later"))
        path = cluster.path / cluster.back_up(named=False)
        content, manifest = path.read_bytes(), open_store(store).read_manifest(path.name)
        for file in cluster.path.glob(f"{path.name}*"):
            file.unlink()
        encrypted = open_store({**store, "age_recipients": [str(key.to_public())]})
        with encrypted.writer(path.name) as writer:
            writer.write(content)
        encrypted.write_manifest(path.name, manifest)
    return {"store": store if request.param == "no age key" else {**store, "age_identity": str(old_key)}}


@pytest.mark.parametrize("cluster", [False], indirect=True)
def test_a_newer_state_that_only_lacks_its_key_is_a_risk(recover, keyless):
    context, _has_asked = recover(**keyless)
    name = context.state["chosen"]["name"]
    with pytest.raises(RiskError, match=f"custodes_accept_risks=skipped_encrypted:{name}"):
        preflight_steps.judge_risks(context, [])
    for options in ({"accept_risks": [f"skipped_encrypted:{name}"]}, {"snapshot": name}, {"takeover": False}):
        preflight_steps.judge_risks(recover(**keyless, **options)[0], [])


@pytest.mark.parametrize("cluster", [False], indirect=True)
@pytest.mark.parametrize("is_directory", [False, True])
def test_a_snapshot_that_may_be_from_a_copy_is_a_risk(recover, tmp_path, is_directory):
    shared = Cluster(tmp_path / "shared")
    own, theirs = shared.back_up(named=False), shared.back_up(named=False)
    amend(shared, own, cluster_name="prod", passport={"nodes": ["p"]})
    source = {"snapshot": str(shared.path)} if is_directory else {"store": shared.options}
    with pytest.raises(RiskError, match=f"(?s){own}.*custodes_accept_risks=possible_copy:{theirs}"):
        preflight_steps.judge_risks(recover(**source)[0], [])
    for options in ({"accept_risks": [f"possible_copy:{theirs}"]}, {"takeover": False}):
        preflight_steps.judge_risks(recover(**source, **options)[0], [])
    preflight_steps.judge_risks(recover(store=shared.options, snapshot=own)[0], [])


def test_the_result_has_a_command_that_restores_the_newer_state_on_the_same_nodes(recover, cluster):
    context, _has_asked = recover("older", inventories=["/kit/new hosts"], is_in_kit=True)
    context.state["snapshot"] = context.state["chosen"]
    with mock.patch.object(
        newer_command, "read_cluster", return_value=mock.Mock(nodes=[mock.Mock(cluster_name="prod")])
    ):
        command = newer_command.build_command(context)
    result = RunResult("recovered", 900, 1e12, newer_command=command)
    record = build_record(context.journal, result, datetime.now(timezone.utc))
    words = shlex.split(build_report(record).remarks[0].fix.command)
    assert words[:4] == ["ansible-playbook", "recover-vault.yml", "-i", "/kit/new hosts"]
    assert cluster.has(cluster.fetch(words[5].removeprefix("vault_recovery_snapshot=")), cluster.index)
    assert (words[7], URL in words[9]) == ("vault_recovery_confirm=prod", True)
    assert verdict(record, "rpo") != "met"


@pytest.fixture(params=["damaged", "unreachable"])
def obstacle(request, tmp_path):
    """Return the options of a recovery whose stores may have a newer state that it cannot use."""
    healthy = Cluster(tmp_path / "healthy")
    healthy.back_up(named=False)
    if request.param == "unreachable":
        (tmp_path / "no directory").touch()
        return {
            "store": healthy.options,
            "other_stores": [{"type": "filesystem", "path": str(tmp_path / "no directory")}],
        }
    healthy.apply(healthy.put("logical/b/later"))
    (healthy.path / healthy.back_up(named=False)).write_bytes(b"damaged")
    return {"store": healthy.options}


@pytest.mark.parametrize("cluster", [False], indirect=True)
@pytest.mark.parametrize("snapshot", ["latest", "2099-01-01T00:00:00Z"])
def test_a_newer_state_that_cannot_be_read_is_a_risk(recover, obstacle, snapshot):
    context, _has_asked = recover(snapshot=snapshot, **obstacle)
    name = context.state["chosen"]["name"]
    with pytest.raises(RiskError, match=f"custodes_accept_risks=skipped_unreadable:{name}"):
        preflight_steps.judge_risks(context, [])
    for options in ({"accept_risks": [f"skipped_unreadable:{name}"]}, {"snapshot": name}, {"takeover": False}):
        preflight_steps.judge_risks(recover(**obstacle, **options)[0], [])


@pytest.mark.parametrize("cluster", [False], indirect=True)
@pytest.mark.parametrize("has_log", [False, True])
def test_damage_that_costs_no_write_is_no_risk(recover, tmp_path, has_log):
    healthy = Cluster(tmp_path / "healthy")
    name = healthy.back_up(named=has_log)
    if has_log:
        healthy.ship(healthy.put("logical/b/later"))
    preflight_steps.judge_risks(recover(store=healthy.options)[0], [])

    shutil.copytree(healthy.path, tmp_path / "copy")
    (tmp_path / "copy" / name).write_bytes(b"damaged")
    context, _has_asked = recover(
        store={**healthy.options, "path": str(tmp_path / "copy")}, other_stores=[healthy.options]
    )
    assert context.state["chosen"]["index"] == healthy.index
    preflight_steps.judge_risks(context, [])

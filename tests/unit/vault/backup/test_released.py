# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open what the backups of released commits stored, and read results by their earlier keys.

The stores and the states are from the module vault_snapshot_backup with a real Vault. The other samples of 38bdca7f are
from `cluster_lock.lock_store`, `restore_test.job._publish` and `configuration.snapshots.save`.
Those of 06d71445 are from its backup, standby and restore test, with a simulated Vault. The standby has staged a plain
and an encrypted snapshot. The key of the latter is that of the configuration snapshot.
Those of e9f57ceb are from protect_vault and its timers, with a real Vault.
Those of 2a401dbb and 32a75d5d are too, with OpenBao.
Those of a6cb43ae are from `custodes raft-log` and prove_vault, with OpenBao. The name of the host was replaced.
Those of 7d3df535 are from its demo and from one restore test, with OpenBao. Its paths and its host were replaced.
Its lock is from `lock_cluster`, for a simulated operator. Its vault-server.json is from the task of the role
vault_server that records the options, with an invented inventory.
"""

from __future__ import annotations

import json
import shutil
from dataclasses import asdict
from datetime import datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.job_state import JobState
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigurationError,
    NewerFormatError,
    RecoveryError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.pruning import select_expired
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import configuration_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import (
    configuration_snapshots as configuration,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites.staging import list_staged
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch as fetch_snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.lineage import Identity, Line
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import (
    read_record,
    read_trials,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import export
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.cluster_lock import lock_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from lab.stores import open_store, specs
from tools.checkout import ROOT
from unit.modules.runner import Runner
from unit.vault.backup.test_job import world  # noqa: F401
from unit.vault.backup.test_sites import estate  # noqa: F401

RELEASED = Path(__file__).parents[3] / "released"
each_commit = pytest.mark.parametrize(
    "commit", ["fec4a4d", "38bdca7f", "e9f57ceb", "2a401dbb", "32a75d5d", "a6cb43ae", "7d3df535"]
)


def copy(commit, kind, tmp_path):
    directory = Path(shutil.copytree(RELEASED / commit / kind, tmp_path / kind))
    for path in (directory, *directory.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return directory


def options(directory):
    return {"type": "filesystem", "path": str(directory)}


def make_newer(directory, pattern):
    [path] = directory.glob(pattern)
    path.write_text(json.dumps({**json.loads(path.read_text()), "format": 2}))


@pytest.mark.parametrize(
    "commit", ["fec4a4d", "38bdca7f", "06d71445", "e9f57ceb", "2a401dbb", "32a75d5d", "a6cb43ae", "7d3df535"]
)
def test_snapshot_is_fetched_with_its_manifest(capsys, tmp_path, commit):
    store = copy(commit, "snapshot_store", tmp_path)
    fetch = Runner(capsys, "vault_snapshot_fetch", stores=[options(store)], dest=str(tmp_path))
    manifest = max(store.glob("prod-*Z.snap.json"))
    result = fetch(name=manifest.stem)
    assert (result["verified"], result["manifest"], result["unreachable_stores"]) == (
        True,
        json.loads(manifest.read_text()),
        [],
    )
    make_newer(store, manifest.name)
    assert "format 2" in fetch.fails(name=manifest.stem)["msg"]


def test_an_unreachable_store_does_not_end_the_play(capsys, tmp_path):
    stores = [options(copy("fec4a4d", "snapshot_store", tmp_path)), options(tmp_path / "file/store")]
    (tmp_path / "file").touch()
    result = Runner(capsys, "vault_snapshot_fetch")(
        stores=stores, dest=str(tmp_path), name="prod-20261229T112753Z.snap"
    )
    assert (len(result["unreachable_stores"]), "unreachable" in result) == (1, False)


def test_a_rejected_snapshot_has_its_path(capsys, tmp_path):
    store = copy("fec4a4d", "snapshot_store", tmp_path)
    (damaged := store / "prod-20261229T112754Z.snap").write_bytes(b"damaged")
    found = Runner(capsys, "vault_raft_snapshot_find")(path=str(store))
    assert [one["path"] for one in found["rejected"]] == [str(damaged)]


def test_a_snapshot_with_a_newer_manifest_is_not_pruned(tmp_path):
    directory = copy("fec4a4d", "snapshot_store", tmp_path)
    [path] = directory.glob("*.json")
    manifest, store = json.loads(path.read_text()), open_store(options(directory))
    name, now = "prod-20280101T000000Z.snap", datetime.fromisoformat("2028-01-01T00:00:00+00:00")
    shutil.copy(directory / path.stem, directory / name)
    store.write_manifest(name, {**manifest, "name": name, "taken_at": now.isoformat()})

    def expired():
        entries = sorted(store.list_snapshots(), key=lambda entry: entry.name, reverse=True)
        rule = Retention(max_age_days=30, min_count=1, keep_key_generations=False)
        found = select_expired(
            store, entries, now, rule, Line(Identity(manifest["cluster_id"])), [name, path.stem], lambda *_: None
        )
        return [entry.name for entry in found]

    assert expired() == [path.stem]
    make_newer(directory, path.name)
    assert expired() == []


@each_commit
def test_state_opens_whole(tmp_path, commit):
    directory = copy(commit, "snapshot_state", tmp_path)
    old = json.loads((directory / "state.json").read_text())
    state.save(JobState(directory), state.load(directory))
    old.pop("format", None)
    assert old.items() <= asdict(state.load(directory)).items()


def test_a_newer_state_fails_the_run_and_is_kept(world):  # noqa: F811
    directory = Path(world.config()["state_directory"])
    directory.mkdir(exist_ok=True)
    (directory / "state.json").write_text('{"format": 2}')
    report = world.run()
    assert (report.outcome.is_success, "format 2" in report.problem) == (False, True)
    assert ((directory / "state.json").read_text(), world.store("a").changes()) == ('{"format": 2}', [])


@pytest.mark.parametrize("commit", ["38bdca7f", "06d71445", "e9f57ceb", "32a75d5d", "7d3df535"])
def test_result_of_a_restore_test(capsys, tmp_path, commit):
    store = copy(commit, "tested_store" if commit == "7d3df535" else "snapshot_store", tmp_path)
    info = Runner(capsys, "vault_snapshot_store_info", stores=[options(store)])
    [file] = store.glob("*.restore-test.*")
    stored = json.loads(file.read_text())
    tested = [one["name"] for one in info()["snapshots"]].index(file.stem.replace(".restore-test", ""))
    stored.pop("format", None)
    assert info()["snapshots"][tested]["restore_test"] == {**stored, "problem": stored["problem"] or ""}
    make_newer(store, "*.restore-test.*")
    result = info()["snapshots"][tested]["restore_test"]
    assert (result["result"], "format 2" in result["problem"]) == ("unknown", True)


@pytest.mark.parametrize("commit", ["06d71445", "e9f57ceb", "7d3df535"])
def test_a_failed_restore_test_keeps_the_last_pass_of_the_state(tmp_path, commit):
    directory = copy(commit, "restore_test_state", tmp_path)
    old = json.loads((directory / "state.json").read_text())
    node = {"restored_role_id": "test", "work_directory": str(tmp_path / "work")}
    config = {"stores": [options(tmp_path)], "node": node, "canaries": ["a"], "state_directory": str(directory)}
    settings = restore_test.Settings.from_config(config)
    assert restore_test.read_last_report(settings) == old
    report = restore_test.run(settings, {})
    assert (report["result"], report["last_passed"]) == ("failed", old["last_passed"])
    assert report["secrets"] == old["secrets"] != {}


def test_the_evidence_of_a_restore_test_opens_whole(tmp_path):
    directory = copy("7d3df535", "tested_store", tmp_path)
    [old] = json.loads((directory / "restore-evidence.snap.json").read_text())["trials"]
    [trial] = read_record(open_store(options(directory)))
    assert trial["snapshot"].pop("vault_version") == ""
    assert {**old, "ended_at": datetime.fromisoformat(old["ended_at"]).timestamp()}.items() <= trial.items()


def test_a_log_beside_an_unauthenticated_snapshot_gives_the_state_that_the_release_has_recovered(tmp_path):
    samples = RELEASED / "7d3df535"
    [record] = (samples / "recovery_record").iterdir()
    recovered, key = json.loads(record.read_text())["snapshot"], (samples / "log_key.txt").read_text().strip()
    store = open_store({**options(copy("7d3df535", "snapshot_store", tmp_path)), "log_key": key})
    found = fetch_state([store], Request.parse("latest"), tmp_path, 3)
    assert found.info.index > found.base.info.index
    assert (found.info.index, found.info.key_counts) == (recovered["index"], recovered["manifest"]["key_counts"])
    assert (found.replay["recovered_to"], found.doubts) == (recovered["replay"]["recovered_to"], [])


def test_the_last_proof_is_evidence(tmp_path):
    trials = read_trials(open_store(str(copy("e9f57ceb", "last_proof", tmp_path))))
    today = {"passport": {"cluster_mark": "c1", "key_generation": "g1", "root_key_mark": "r1"}}
    standings = [judge(trials, today, 2e9, check) for check in ("restore", "login", "escrow")]
    assert [(one.proven_at, len(one.failures)) for one in standings] == [(1796115600, 0), (0, 1), (0, 0)]


def test_a_newer_state_of_the_restore_test_is_refused(tmp_path):
    (tmp_path / "state.json").write_text('{"format": 2}')
    with pytest.raises(NewerFormatError):
        restore_test.read_last_report(SimpleNamespace(state_file=tmp_path / "state.json"))


def test_manifest_stops_the_site_with_an_older_record(estate, tmp_path):  # noqa: F811
    copy("06d71445", "snapshot_store", tmp_path).rename(estate.store)
    estate.become("b", active="b", generation=2)
    assert estate.back_up().result == "failed"
    estate.become("a")
    assert estate.back_up().snapshot["site_generation"] == 4


def test_staged_snapshots_serve_a_failover(tmp_path, monkeypatch):
    directory, now = copy("06d71445", "standby", tmp_path), datetime.now().astimezone()
    encrypted, plain = sorted((file.name for file in directory.glob("*.snap")), reverse=True)
    assert [one.entry.name for one in list_staged(str(directory), now)] == [encrypted, plain]
    monkeypatch.setattr(export, "STAGE_DIRECTORY", str(directory))
    assert {"name": encrypted, "encrypted": True}.items() <= export.find_staged().items()
    identity = (RELEASED / "38bdca7f/configuration_snapshot/test-identity.txt").read_text().strip()
    store = open_store({**options(directory), "age_identity": identity})
    fetched = fetch_snapshot([store], Request.parse(encrypted), tmp_path / "fetched.snap", 1, now)
    assert fetched.path.read_bytes() == (directory / plain).read_bytes()


@pytest.mark.parametrize(("commit", "kind"), [("38bdca7f", "snapshot_store"), ("7d3df535", "locked_store")])
def test_lock_in_a_store(tmp_path, commit, kind):
    directory = copy(commit, kind, tmp_path)
    other = json.loads(next(directory.glob("recovery-lock-*")).read_text())
    now = datetime.fromisoformat(other["since"]) + timedelta(minutes=5)
    arguments = (open_store(options(directory)), {"id": "ff"}, other["nodes"], "", now)
    with pytest.raises(RecoveryError, match=other["id"]) as refusal:
        lock_store(*arguments, writes=False)
    assert [
        name for name in ("user", "host", "since", "directory") if f" {other[name]}" not in str(refusal.value)
    ] == []
    make_newer(directory, "recovery-lock-*")
    assert "format 2" in lock_store(*arguments, writes=False)


def test_configuration_snapshot(tmp_path):
    directory = copy("38bdca7f", "configuration_snapshot", tmp_path)
    stores = [{**options(directory), "age_identity": (directory / "test-identity.txt").read_text().strip()}]
    result = configuration.fetch(specs(stores), "latest", tmp_path / "out")
    assert (list(result["hosts"]), result["problems"]) == (["vault-1"], [])
    assert [path.read_text() for path in Path(result["path"]).rglob("vault.hcl")] == ["ui = true\n"]
    make_newer(directory, "configuration/*.json")
    with pytest.raises(ConfigurationError, match="format 2"):
        configuration.fetch(specs(stores), "latest", tmp_path / "out")


def test_the_options_of_a_server_name_the_files_of_its_configuration_snapshot(tmp_path, monkeypatch):
    searched = set()
    monkeypatch.setattr(configuration_files, "VARIABLES", str(RELEASED / "7d3df535/vault-server.json"))
    monkeypatch.setattr(configuration_files, "_SERVER_DIRECTORIES", ())
    monkeypatch.setattr(configuration_files, "_list_files", lambda patterns: searched.update(patterns) or [])
    configuration_files.collect(str(tmp_path / "vault-1.tar.gz"), [], include_keys=False)
    assert {"/etc/openbao", "/etc/openbao/tls/server.pem", "/etc/openbao/tls/server.key"} <= searched


def test_the_options_of_a_server_open_whole_and_the_role_knows_them(tmp_path):
    file = tmp_path / f"files{configuration_files.VARIABLES}"
    file.parent.mkdir(parents=True)
    shutil.copy(RELEASED / "7d3df535/vault-server.json", file)
    (tmp_path / configuration_files.INDEX).write_text(json.dumps({"files": {configuration_files.VARIABLES: {}}}))
    old = json.loads(file.read_text())
    del old["environment_names"]

    host = configuration._describe_host(tmp_path)

    assert host["variables"] == {**old, "vault_product": "openbao"}
    assert host["bring"].keys() == {"vault_server_environment", "vault_server_tls_cert", "vault_server_tls_key"}
    assert "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY" in host["bring"]["vault_server_environment"]
    specs = yaml.safe_load((ROOT / "roles/vault_server/meta/argument_specs.yml").read_text())
    assert old.keys() <= specs["argument_specs"]["main"]["options"].keys()

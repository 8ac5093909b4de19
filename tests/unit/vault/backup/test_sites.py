# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the agent with two sites: a simulated Vault, and real directory stores."""

from __future__ import annotations

import io
import json
import shutil
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites.own_site import OwnSite
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites.standby import run_standby
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import callers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.site_state import read_site_state
from lab.stores import open_store
from unit.vault.backup.test_job import VALID_ARCHIVE, serve
from unit.vault_api.fake import OTHER, URL, Answer, errors, node


class Estate:
    """Two hosts, a1 and b1, with a common store. `become` selects the host."""

    def __init__(self, root):
        self.root, self.store, self.stage = root, root / "store", root / "stage"
        self.destinations = [{"type": "filesystem", "path": str(self.store)}]
        self.now = datetime.now(timezone.utc).replace(microsecond=0) - timedelta(hours=1)
        self.stage.mkdir()
        self.become("a")

    def become(self, site, **record):
        self.site = site
        Path(sites.RECORD_FILE).unlink(missing_ok=True)
        if record:
            Path(sites.RECORD_FILE).write_text(json.dumps({**sites.INITIAL, "format": 1, "site": site, **record}))

    def config(self, **options):
        return {
            "vault": {"url": URL, "retries": 0, "auth_method": "token", "token": "t"},
            "destinations": self.destinations,
            "state_directory": str(self.root / self.site),
            "metrics_file": str(self.root / "vault_snapshot.prom"),
            "site_host": f"{self.site}1",
            "only_on_leader": True,
            **options,
        }

    def back_up(self, **options):
        self.now += timedelta(minutes=1)
        config = self.config(**options)
        return run_job(config, {}, now=lambda: self.now, site=OwnSite(config))

    def publish(self):
        self.become("a")
        name = self.back_up().snapshot["name"]
        self.become("b", follows=False)
        return name

    def edit(self, name, **fields):
        path = self.store / f"{name}.json"
        path.write_text(json.dumps({**json.loads(path.read_text()), **fields}))

    def encrypt(self):
        identity = pyrage.x25519.Identity.generate()
        self.destinations[0]["age_recipients"] = [str(identity.to_public())]
        return str(identity)

    def stand_by(self, **options):
        return run_standby(self.config(**options), sleep=lambda _seconds: None)

    def staged(self):
        return sorted(path.name for path in self.stage.iterdir())

    def metrics(self):
        lines = (self.root / "vault_snapshot_site.prom").read_text().splitlines()
        return {line.split()[0].removeprefix("vault_site_"): float(line.split()[1]) for line in lines if line[0] != "#"}


def files(*names):
    return sorted(name + suffix for name in names for suffix in ("", ".json"))


@pytest.fixture
def estate(vault, tmp_path, monkeypatch):
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    serve(vault)
    monkeypatch.setattr(sites, "RECORD_FILE", str(tmp_path / "site.json"))
    monkeypatch.setattr(sites, "STAGE_DIRECTORY", str(tmp_path / "stage"))
    return Estate(tmp_path)


class TestStoppedStandby:
    def test_takes_no_snapshot_and_does_not_fail(self, estate, vault, monkeypatch):
        monkeypatch.setattr("signal.signal", lambda *_arguments: None)
        estate.become("b", follows=False)
        path, out = estate.root / "snapshot.json", io.StringIO()
        path.write_text(json.dumps(estate.config()))
        path.chmod(0o600)
        assert cli.main(["snapshot", "--once", "--json", "--config", str(path)], {}, out) == 0
        assert json.loads(out.getvalue())["result"] == "skipped"
        assert not vault.sent("GET", "sys/health")
        assert cli.main(["standby", "--config", str(path)], {}, out) == 1
        name = estate.publish()
        assert cli.main(["standby", "--config", str(path)], {}, out) == 0
        assert estate.staged() == files(name)

    def test_access_check_skips_the_login_and_names_a_damaged_record(self, estate):
        estate.become("b", follows=False)
        path, out, err = estate.root / "snapshot.json", io.StringIO(), io.StringIO()
        path.write_text(json.dumps(estate.config(vault={"url": URL, "auth_method": "approle"})))
        path.chmod(0o600)
        command = ["snapshot", "--check-access", "--config", str(path)]
        assert cli.main(command, {}, out, err) == 0
        Path(sites.RECORD_FILE).write_text("{")
        assert cli.main(command, {}, out, err) == 2
        assert sites.RECORD_FILE in err.getvalue()

    def test_keeps_the_newest_two(self, estate):
        names = []
        for _run in range(3):
            names.append(estate.publish())
            assert estate.stand_by(rpo=1800).problems == []
            assert estate.staged() == files(*names[-2:])
        assert (estate.stage / names[-1]).read_bytes() == VALID_ARCHIVE
        assert estate.metrics() == {
            "active": 0,
            'stopped{vault_host="b1"}': 1,
            f'stopped{{vault_host="{URL.split("//")[1].split(":")[0]}"}}': 1,
            "copy_timestamp_seconds": estate.now.timestamp(),
            "copy_max_age_seconds": 1800,
        }

    def test_only_lists_the_store_without_a_new_snapshot(self, estate, monkeypatch):
        estate.publish()
        estate.stand_by()
        used, path = [], FilesystemStore._path
        monkeypatch.setattr(FilesystemStore, "_path", lambda x, *a, **k: used.append(x.label) or path(x, *a, **k))
        assert estate.stand_by().problems == []
        assert set(used) == {str(estate.stage)}

    @pytest.mark.parametrize("is_encrypted", [False, True])
    @pytest.mark.parametrize("damage", [lambda data: data[:-40], lambda data: data[:300] + b"XXXX" + data[304:]])
    def test_damaged_snapshot_leaves_the_last_good_one(self, estate, is_encrypted, damage):
        if is_encrypted:
            estate.encrypt()
        good = estate.publish()
        good_time = estate.stand_by().copy_time
        bad = estate.store / estate.publish()
        bad.write_bytes(damage(bad.read_bytes()))
        report = estate.stand_by()
        assert bad.name in report.problems[0]
        assert (estate.staged(), report.copy_time) == (files(good), good_time)

    def test_second_store_makes_up_for_a_damaged_copy(self, estate):
        estate.destinations.append(str(estate.root / "second"))
        name = estate.publish()
        (estate.store / name).write_bytes(b"damaged")
        assert (estate.stand_by().problems, estate.staged()) == ([], files(name))

    @pytest.mark.parametrize("fields", [{"flagged": "it has no keys"}, {"escrow_of": {"name": "x"}}])
    def test_passes_over_unsuitable_snapshots(self, estate, fields):
        good = estate.publish()
        estate.edit(estate.publish(), **fields)
        estate.stand_by()
        assert estate.staged() == files(good)

    def test_lost_store_leaves_the_copy(self, estate):
        name = estate.publish()
        estate.stand_by()
        shutil.rmtree(estate.store)
        estate.store.write_text("not a directory")
        assert estate.stand_by().problems
        assert estate.staged() == files(name)
        assert estate.metrics()["copy_timestamp_seconds"] == estate.now.timestamp()

    @pytest.mark.parametrize("suffix", ["", ".json"])
    def test_repairs_an_incomplete_copy(self, estate, suffix):
        name = estate.publish()
        estate.stand_by()
        (estate.stage / (name + suffix)).write_text("{")
        assert estate.stand_by().problems == []
        assert all((estate.stage / x).read_bytes() == (estate.store / x).read_bytes() for x in files(name))

    def test_encrypted_copy_opens_with_the_key(self, estate):
        identity, name = estate.encrypt(), estate.publish()
        assert estate.stand_by().problems == []
        assert (estate.stage / name).read_bytes() == (estate.store / name).read_bytes()
        stage = open_store({"type": "filesystem", "path": str(estate.stage), "age_identity": identity})
        assert fetch([stage], NEWEST, estate.root / "x.snap", 1, estate.now).path.read_bytes() == VALID_ARCHIVE

    def test_only_the_record_changes_in_a_failover(self, estate):
        estate.become("b", follows=False, active="b", generation=2)
        name = estate.back_up().snapshot["name"]
        estate.stand_by()
        assert (estate.staged(), estate.metrics()) == ([], {"active": 1})
        estate.become("a", follows=False, active="b", generation=2)
        assert estate.back_up().result == "skipped"
        estate.stand_by()
        assert estate.staged() == files(name)

    def test_agent_of_another_cluster_ignores_the_record(self, estate):
        estate.become("b", follows=False)
        assert estate.back_up(name="other", only_on_leader=False).result == "success"


class TestOldSite:
    @pytest.mark.parametrize("is_encrypted", [False, True])
    @pytest.mark.parametrize("record", [{}, {"follows": True}])
    def test_uploads_nothing_until_the_failback(self, estate, record, is_encrypted):
        if is_encrypted:
            estate.encrypt()
        estate.become("a", **record)
        assert estate.back_up().outcome.is_success
        estate.become("b", active="b", generation=2)
        assert estate.back_up().outcome.is_success
        before = set(estate.store.iterdir())
        estate.become("a", **record)
        assert estate.back_up().result == "failed"
        assert set(estate.store.iterdir()) == before
        assert 'result{result="failed"} 1' in (estate.root / "vault_snapshot.prom").read_text()
        estate.become("a", generation=4)
        assert estate.back_up().outcome.is_success
        # A leader without a record continues with the generation of its site.
        estate.become("a")
        assert [estate.back_up().snapshot["site_generation"] for _run in range(4)] == [4] * 4
        estate.become("b", active="b", generation=2)
        assert estate.back_up().result == "failed"

    def test_own_simultaneous_upload_hides_nothing(self, estate):
        estate.become("b", active="b", generation=2)
        estate.back_up()
        estate.edit(estate.back_up().snapshot["name"], site="a", site_generation=0)
        estate.become("a")
        assert estate.back_up().result == "failed"

    @pytest.mark.parametrize(("generation", "result"), [(2, "success"), (0, "flagged")])
    def test_its_higher_index_does_not_flag_the_new_site(self, estate, generation, result):
        estate.edit(estate.back_up().snapshot["name"], index=10**6)
        estate.become("b", active="b", generation=generation)
        assert estate.back_up().result == result

    def test_rebuilt_site_continues_after_one_accepted_run(self, estate):
        estate.become("b", active="b", generation=2)
        estate.back_up()
        estate.become("a")
        assert [estate.back_up(accept_flagged=x).outcome.is_success for x in (False, True, False)] == [
            False,
            True,
            True,
        ]

    def test_other_cluster_does_not_count(self, estate):
        estate.edit(estate.back_up().snapshot["name"], site="b", site_generation=9, cluster_id="other")
        assert estate.back_up().outcome.is_success

    def test_single_site_is_unaffected(self, estate):
        estate.edit(estate.back_up().snapshot["name"], site="b", site_generation=9)
        report = estate.back_up(site_host=None)
        assert report.outcome.is_success
        assert "site" not in report.snapshot


class TestNonVoter:
    @pytest.mark.parametrize(("indexes", "follows"), [([50], True), ([40, 45, 60], True), ([49] * 10, False)])
    def test_has_the_data_if_it_reaches_the_index_of_the_leader(self, estate, vault, indexes, follows):
        estate.become("b", follows=True)
        node(vault, OTHER, 200)
        states = ({"leader_address": OTHER, "raft_applied_index": index} for index in [0, *indexes])
        vault.clear("GET", "sys/leader", URL).on("GET", "sys/leader", call=lambda _: Answer(200, next(states)), at=URL)
        assert bool(estate.stand_by().problems) != follows
        assert set(estate.metrics()) == {"active", "copy_max_age_seconds", *["copy_timestamp_seconds"] * follows}

    def test_remembers_the_address_of_the_leader(self, estate, vault, monkeypatch):
        estate.become("b", follows=True)
        estate.stage.mkdir(exist_ok=True)
        state = {"leader_address": OTHER, "leader_cluster_address": "https://a1:9201", "raft_applied_index": 50}
        node(vault, OTHER, 200)
        vault.clear("GET", "sys/leader", URL).on("GET", "sys/leader", state, at=URL)
        vault.clear("GET", "sys/leader", OTHER).on("GET", "sys/leader", {**state, "is_self": True}, at=OTHER)
        monkeypatch.setattr(callers, "list_tcp_peers", lambda port: ["192.0.2.1"] * (port == 9201))
        assert estate.stand_by().problems == []
        assert callers.list_callers("b1:1") == ["192.0.2.1"]

    def test_former_leader_proves_nothing(self, estate, vault):
        estate.become("b", follows=True)
        node(vault, URL, 429, OTHER)
        node(vault, OTHER, 429, OTHER)
        assert estate.stand_by().copy_time is None

    def test_outdated_host_is_no_copy(self, estate):
        estate.publish()
        estate.become("a", follows=True, active="b", outdated=["a1"])
        assert (estate.stand_by().copy_time, estate.back_up().result) == (None, "skipped")
        assert estate.metrics()['stopped{vault_host="a1"}'] == 1


def test_filter_names_the_active_hosts_for_a_stopped_one():
    groups = {"vault": ["a1"], "vault_site_b": ["b1", "b2"]}
    record = json.dumps({**sites.INITIAL, "format": 1, "site": "a", "active": "b", "outdated": ["b1"]})
    assert read_site_state(record, "a1", groups) == (True, ["b2"])
    assert read_site_state("", "a1", groups) == (False, ["a1"])

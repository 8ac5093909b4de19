# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An old copy of a real kit learns from real directory stores that it is old. estate.py simulates the hosts."""

import io
import json
import shutil
import threading
from unittest.mock import patch

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import former_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.staleness import (
    advise_after_takeover,
    check_staleness,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import moves
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import (
    read_edition,
    read_former_records,
)
from lab.stores import spec, specs
from unit.closed_port import CLOSED
from unit.vault.backup.test_released import copy
from unit.vault.kit.test_kit import CERTIFICATE, STORE, path, source, write  # noqa: F401
from unit.vault.kit.test_released_kit import plant_sample
from unit.vault.protection.estate import CA, Estate

RECORD = "kit-record.snap.json"
CLUSTER = {"cluster_id": "1", "versions": [], "nodes": {}, "obstacle": "", "has_program": True}


def as_store(directory):
    return {"type": "filesystem", "path": str(directory)}


def describe_record(kit):
    return {**CLUSTER, "cluster_id": kit.cluster_id, "edition": kit.describe()}


class Site(Estate):
    def stores(self, names):
        return [as_store(self.directory / name) for name in names]

    def back_up_to(self, names, *, records=True, exit_code=0, **variables):
        """Run protect_vault and the agent's command. Return a copy of the kit."""
        plan = self.protect({"vault_store": self.stores(names), **variables}).controller
        kit = read_edition(self.kit_path)
        request = moves.prepare_for_agents(plan.former_stores, plan.stores, describe_record(kit))[0]
        config = {"vault": {"url": f"https://{CLOSED}"}, "state_directory": str(self.directory), "metrics_file": None}
        file = self.directory / "snapshot.json"
        file.write_text(json.dumps({**config, "destinations": self.stores(names)}))
        if records:
            command = ["kit-record", f"--config={file}", f"--record={json.dumps(request)}"]
            out = io.StringIO()
            assert cli.main(command, {"VAULT_TOKEN": "t"}, out) == exit_code
            self.answer = json.loads(out.getvalue())
        return kit

    def check(self, names, kit):
        return check_staleness(specs(self.stores(names)), kit)

    def check_current(self, names):
        stores = self.stores(names)
        former = read_former_records({"hostvars": {"localhost": self.kit}}, specs(stores))
        return check_staleness(specs(stores), read_edition(self.kit_path), former)

    def record_later(self, name, kit, seconds=60, **fields):
        """Simulate the record that a later takeover with this kit writes."""
        file = self.directory / name / RECORD
        record = json.loads(file.read_text()) | kit.describe() | {"moved_to": [], **fields}
        record["written_at"] += seconds
        file.write_text(json.dumps(record))


@pytest.fixture
def site(tmp_path, monkeypatch):
    return Site(tmp_path, monkeypatch)


def test_a_move_is_found_in_a_store_without_snapshots_even_without_a_kit(site, tmp_path):
    old, new = site.back_up_to("a"), site.back_up_to("b")
    for kit in (old, new, None):
        found = site.check("a", kit)
        assert (found.moved_to, found.is_old) == ([str(tmp_path / "b")], kit is old)
        assert found.moved_to[0] in found.findings[0]
        assert [risk.kind.name for risk in found.risks] == ["moved_backups", *(["old_kit"] if kit is old else [])]
        assert "vault_store" in found.risks[0].text
    assert site.check("ab", new).risks == []
    assert len(site.check("ab", new).notes) == 1
    assert site.check("b", new).findings == []
    assert site.check("a", old._replace(cluster_id="other")).findings == []


@pytest.mark.parametrize("records", [True, False])
def test_a_move_back_ends_the_note(site, records):
    site.back_up_to("a")
    between, back = site.back_up_to("b"), site.back_up_to("a", records=records)
    assert site.check("a", back).findings == []
    assert bool(site.check("b", between).moved_to) == records
    assert bool(site.check("a", None).moved_to) != records


def test_a_dropped_store_is_no_move_for_a_run_that_reads_the_other(site, tmp_path):
    old = site.back_up_to("ab")
    site.back_up_to("b")
    assert (site.check("ab", old).moved_to, site.check("ab", old).is_old) == ([], True)
    assert site.check("a", old).moved_to == [str(tmp_path / "b")]


def test_a_note_that_cannot_be_left_is_reported(site, tmp_path):
    site.back_up_to("a")
    shutil.rmtree(tmp_path / "a")
    site.back_up_to("b", exit_code=1)
    [remark] = site.answer["remarks"]
    assert str(tmp_path / "a") in remark["text"]


@pytest.mark.parametrize("playbook", ["protect", "protect_pods"])
@pytest.mark.parametrize(("server", "keys"), [("old", ["key", "next"]), ("new", ["key"])])
def test_a_former_bucket_gets_only_keys_of_its_own_server_and_no_agent_sees_them(site, playbook, server, keys):
    old = {**STORE, "endpoint_url": "https://old.example", "ca_cert": str(CA)}
    new = {**STORE, "endpoint_url": f"https://{server}.example", "bucket": "next", "access_key": "next"}
    for store in (old, new):
        plan = getattr(site, playbook)({"vault_store": store, "vault_snapshot_kubernetes_image": "own"}).controller
    with patch.object(moves, "leave_note", side_effect=StoreError("Refused.")) as leave_note:
        request, [warning] = moves.prepare_for_agents(plan.former_stores, plan.stores, CLUSTER)
    assert [call.args[0]["access_key"] for call in leave_note.call_args_list] == keys
    assert leave_note.call_args.args[0]["ca_cert"]
    assert request["former_stores"] == []
    assert "s3://backups/prod" in warning


def test_a_kit_from_before_the_log_archive_is_old_and_the_record_has_no_secret(site, tmp_path):
    old = site.back_up_to("a")
    site.back_up_to("a", vault_rpo="10s")
    found = site.check("a", old)
    assert (found.is_old, found.had_log, found.moved_to) == (True, True, [])
    assert "turns the log archive off" in found.findings[1]
    for secret in (site.kit["vault_recovery_store"]["log_key"], site.kit["vault_recovery_auth"]["secret_id"]):
        assert secret not in (tmp_path / "a" / RECORD).read_text()


def test_a_kit_stays_current_after_a_rerun_and_after_an_update_that_the_store_has_missed(site):
    first = site.back_up_to("a")
    assert site.back_up_to("a") == first
    assert not site.answer["changed"]
    for kit in (first, site.back_up_to("a", records=False, vault_rpo="10s")):
        assert site.check("a", kit).findings == []


def test_a_released_copy_finds_a_part_that_differs_in_the_record_of_a_converted_kit(site, tmp_path):
    """Its own code calls it old only for that reason."""
    site.back_up_to("a")
    assert json.loads((tmp_path / "a" / RECORD).read_text())["parts"]["secrets"]


@pytest.mark.parametrize(("changes", "is_old"), [({}, False), ({"revisions": ["0123456789abcdef"]}, True)])
def test_a_released_record_knows_the_revision_of_its_kit(path, tmp_path, changes, is_old):  # noqa: F811
    plant_sample(path, "a6cb43ae")
    store = {**as_store(copy("a6cb43ae", "snapshot_store", tmp_path)), "log_key": "0" * 64}
    edition = read_edition(path)
    assert edition.revisions[-1] == "eba6ae53fa37b202"
    found = check_staleness([spec(store)], edition._replace(**changes))
    assert (found.is_old, found.unchecked) == (is_old, [])


@pytest.mark.parametrize("text", ["{", '{"format": 2}'])
def test_an_unreadable_record_is_named_and_outdates_no_kit(site, tmp_path, text):
    kit = site.back_up_to("a")
    (tmp_path / "a" / RECORD).write_text(text)
    found = site.check("a", kit)
    assert (found.findings, len(found.unchecked)) == ([], 1)


def test_a_malformed_note_gives_short_printable_text(site, tmp_path):
    kit = site.back_up_to("a")
    note = {"format": 1, "cluster_id": "1", "moved_to": ["\x1b[2J\n" * 200] * 50, "parts": 1, "written_at": 1e99}
    (tmp_path / "a" / RECORD).write_text(json.dumps(note))
    [warning] = site.check("a", kit).findings
    assert warning.isprintable()
    assert len(warning) < 5000


@pytest.mark.parametrize("fields", [{"revision": "other"}, {"revision": ""}, {}], ids=["updated", "released", "same"])
def test_the_newer_kit_learns_that_a_takeover_has_moved_the_backups_back(site, tmp_path, fields):
    old = site.back_up_to("a")
    site.back_up_to("b")
    new = site.back_up_to("c")
    assert site.back_up_to("c") == new
    assert site.check_current("c").findings == []
    site.record_later("a", old, **fields)
    found = site.check_current("c")
    assert (found.moved_to, found.is_old) == ([str(tmp_path / "a")], True)
    assert site.check_current("a").moved_to == []
    site.record_later("c", new, 120)
    assert site.check_current("c").findings == []


def test_a_former_store_can_note_the_next_move_of_another_copy(site):
    old = site.back_up_to("a")
    site.back_up_to("b")
    site.record_later("a", old, revision="other", moved_to=["s3://third"])
    assert site.check_current("b").moved_to == ["s3://third"]


def test_a_former_store_without_a_note_reused_damaged_or_deleted_gives_no_warning(site, tmp_path):
    old = site.back_up_to("a")
    site.back_up_to("b")
    for change in (
        lambda: site.record_later("a", old, -60),
        lambda: site.record_later("a", old, 120, cluster_id="other"),
        lambda: (tmp_path / "a" / RECORD).write_text("{"),
        lambda: shutil.rmtree(tmp_path / "a"),
    ):
        change()
        found = site.check_current("b")
        assert found.findings + found.unchecked == []
    assert not (tmp_path / "a").exists()


def test_a_former_store_that_hangs_is_skipped(monkeypatch, tmp_path):
    released = threading.Event()
    monkeypatch.setitem(former_stores.PROBE, "timeout", 0.01)
    monkeypatch.setattr(former_stores, "read_kit_record", lambda _store: released.wait(5) or "late")
    assert former_stores.read_records([spec(as_store(tmp_path))], []) == {}
    released.set()


def test_a_former_bucket_keeps_its_ca_and_its_encrypted_key_until_the_kit_may_only_read(site, tmp_path):
    (tmp_path / "new.pem").write_text(CERTIFICATE)
    old = {**STORE, "endpoint_url": "https://old.example", "ca_cert": str(CA)}
    new = {**STORE, "endpoint_url": "https://new.example", "ca_cert": str(tmp_path / "new.pem")}
    for store in (old, new, new):
        site.protect({"vault_store": store})
    [former] = site.kit[former_stores.HISTORY]
    assert (site.kit_path / former["ca_cert"]).read_text() in CA.read_text()
    assert (site.kit_path / "store-ca.pem").read_text() == CERTIFICATE
    assert former["secret_key"] not in (site.kit_path / "group_vars/all/cluster.yml").read_text()
    site.deleters = {(STORE["access_key"], STORE["bucket"])}
    site.protect({"vault_kit_store_credentials": {"access_key": "reader", "secret_key": "reads"}})
    assert STORE["secret_key"] not in str(site.kit)


@pytest.mark.parametrize(("read", "written", "is_abandoned"), [("a", "a", True), ("ba", "a", True), ("ab", "b", False)])
def test_a_takeover_names_the_store_that_gets_no_more_backups(site, tmp_path, read, written, is_abandoned):
    old = site.back_up_to("a")
    site.back_up_to("b")
    advice = advise_after_takeover(site.check(read, old), read_stores(site.stores(written)), archives_log=False)
    assert (f"{tmp_path / 'b'}, which now gets NO BACKUPS" in advice[-1]) == is_abandoned

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the modules that take, verify, find and restore snapshots."""

from __future__ import annotations

import json
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import directory_loss
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import PassportCollector
from lab import archives
from unit.modules.runner import Runner, for_vault
from unit.vault_api.fake import URL, Answer, FakeVault, RecordedRequest, Stream, errors, node

Capture = pytest.CaptureFixture[str]
API = "sys/storage/raft/snapshot"
VALID_ARCHIVE = archives.archive()
LOGIN: dict[str, Any] = {"auth_method": "approle", "role_id": "r", "secret_id": "theSecretId"}


@pytest.fixture
def cluster(vault: FakeVault) -> FakeVault:
    """Simulate a leader that returns snapshots after a login."""
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    vault.on("POST", "auth/approle/login", {"auth": {"client_token": "hvs.login"}})
    vault.on("POST", "auth/token/revoke-self", status=204)
    return vault.on("GET", API, call=lambda _request: Answer(200, Stream([VALID_ARCHIVE])))


def get_revoked_tokens(vault: FakeVault) -> list[str | None]:
    return [request.token for request in vault.sent("POST", "auth/token/revoke-self")]


class TestTake:
    @pytest.fixture
    def run(self, cluster: FakeVault, capsys: Capture, tmp_path: Path) -> Runner:
        return for_vault(capsys, "vault_raft_snapshot", dest=str(tmp_path), **LOGIN)

    def test_keeps_a_snapshot_that_is_younger_than_max_age(
        self, run: Runner, cluster: FakeVault, tmp_path: Path
    ) -> None:
        before, applied, _again, after = run.check_and_apply_twice(max_age=3600)
        assert before["path"] == str(tmp_path)
        assert Path(applied["path"]).read_bytes() == VALID_ARCHIVE
        assert after["path"] == applied["path"]
        for name in ("taken_at", "verified", "index", "size", "sha256", "key_counts", "vault_version", "cluster_id"):
            assert after[name] == applied[name], name
        assert (applied["index"], applied["verified"], applied["vault_version"]) == (4711, True, "1.21.0")
        assert len(cluster.sent("GET", API)) == 1
        assert "theSecretId" not in run.output

    @pytest.mark.parametrize("is_accepted", [False, True])
    def test_a_mass_deletion_becomes_the_latest_snapshot_only_if_it_is_accepted(
        self, run: Runner, cluster: FakeVault, capsys: Capture, tmp_path: Path, is_accepted: bool
    ) -> None:
        full = run(dest=str(tmp_path / "a.snap"))["path"]
        # Without a time in the name, the manifest dates a snapshot.
        manifest = Path(f"{full}.json")
        manifest.write_text(json.dumps({**json.loads(manifest.read_text()), "taken_at": "2025-11-25T00:00:00+00:00"}))
        one_key = archives.archive(archives.members(archives.encode_entry(*next(iter(archives.SMALL)))))
        cluster.clear("GET", API).on("GET", API, call=lambda _request: Answer(200, Stream([one_key])))
        # A flagged snapshot must not be the baseline of the next one.
        first = run(dest=str(tmp_path / "b.snap"), **({"accept_flagged": True} if is_accepted else {}))
        second = run(dest=str(tmp_path / "c.snap"))
        latest = Runner(capsys, "vault_raft_snapshot_find")(path=str(tmp_path))["path"]
        assert (latest == full) != is_accepted
        for result in (first, second):
            assert Path(result["path"]).read_bytes() == one_key
            assert ("was stored, but flagged" in result.get("msg", "")) != is_accepted

    def test_a_directory_without_a_listing_is_an_open_point(
        self, run: Runner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def refuse(_store: object) -> None:
            raise FileError("Permission denied.")

        monkeypatch.setattr(directory_loss, "list_store", refuse)
        result = run.fails(dest=str(tmp_path / "a.snap"))
        assert [remark["kind"] for remark in result["remarks"]] == ["open_point"]
        assert "was not checked for a mass deletion" in result["msg"]
        assert Path(result["path"]).read_bytes() == VALID_ARCHIVE
        assert not run(dest=str(tmp_path / "b.snap"), accept_flagged=True).get("failed")

    def test_another_cluster_in_the_directory_flags_nothing(self, run: Runner, tmp_path: Path) -> None:
        manifest = Path(f"{run(dest=str(tmp_path / 'other.snap'))['path']}.json")
        other = json.loads(manifest.read_text())
        other["passport"]["lasting_keys"] *= 10
        manifest.write_text(json.dumps({**other, "cluster_id": "other"}))
        assert not run().get("failed")

    def test_trailing_slash_means_a_directory(self, run: Runner, tmp_path: Path) -> None:
        run(dest=f"{tmp_path}/new/", check=True)
        assert not (tmp_path / "new").exists()
        assert Path(run(dest=f"{tmp_path}/new/")["path"]).parent == tmp_path / "new"

    def test_takes_a_snapshot_on_every_run_without_max_age(self, run: Runner, cluster: FakeVault) -> None:
        assert [run()["changed"], run()["changed"]] == [True, True]
        assert len(cluster.sent("GET", API)) == 2

    def test_check_mode_finds_the_leader_and_writes_nothing(
        self, run: Runner, cluster: FakeVault, tmp_path: Path
    ) -> None:
        assert run(check=True)["changed"] is True
        assert list(tmp_path.iterdir()) == []
        cluster.clear("GET", "sys/leader", URL).on("GET", "sys/leader", {"is_self": False, "leader_address": ""})
        assert "reports no leader" in run.fails(check=True)["msg"]

    def test_revokes_the_token_of_its_own_login(self, run: Runner, cluster: FakeVault) -> None:
        run()
        assert get_revoked_tokens(cluster) == ["hvs.login"]
        cluster.clear("GET", API).on("GET", API, errors("permission denied"), 403)
        assert run.fails()["error_type"] == "VaultPermissionError"
        assert get_revoked_tokens(cluster) == ["hvs.login"] * 2

    def test_does_not_revoke_the_token_of_the_operator(
        self, cluster: FakeVault, capsys: Capture, tmp_path: Path
    ) -> None:
        for_vault(capsys, "vault_raft_snapshot", dest=str(tmp_path), token="hvs.operator")()
        assert get_revoked_tokens(cluster) == []

    def test_fails_if_the_download_is_incomplete(self, run: Runner, cluster: FakeVault, tmp_path: Path) -> None:
        cluster.clear("GET", API).on("GET", API, Stream([VALID_ARCHIVE[:-1]]))
        assert run.fails()["error_type"] == "SnapshotCorruptError"
        assert list(tmp_path.iterdir()) == []


class TestVerify:
    def test_info_reports_valid_and_damaged_files(self, capsys: Capture, tmp_path: Path) -> None:
        path = tmp_path / "x.snap"
        path.write_bytes(VALID_ARCHIVE)
        run = Runner(capsys, "vault_raft_snapshot_info", path=str(path))
        valid_result = run()
        assert (valid_result["changed"], valid_result["verified"], valid_result["index"]) == (False, True, 4711)
        path.write_bytes(VALID_ARCHIVE[:-1])
        damaged_result = run()
        assert (damaged_result.get("failed", False), damaged_result["verified"], "index" in damaged_result) == (
            False,
            False,
            False,
        )
        path.unlink()
        assert run.fails()["error_type"] == "FileError"

    def test_find_skips_a_damaged_snapshot(self, capsys: Capture, tmp_path: Path) -> None:
        names = [f"prod-2026112{day}T020000Z.snap" for day in (2, 3, 4)]
        for name, data in zip(names, (VALID_ARCHIVE, VALID_ARCHIVE, VALID_ARCHIVE[:-1])):
            (tmp_path / name).write_bytes(data)
        run = Runner(capsys, "vault_raft_snapshot_find", path=str(tmp_path))
        result = run()
        assert (result["changed"], result["path"]) == (False, str(tmp_path / names[1]))
        assert [rejected["name"] for rejected in result["rejected"]] == [names[2]]
        assert run.fails(candidates=1)["error_type"] == "SnapshotError"

    def test_find_notes_a_lower_raft_index(self, capsys: Capture, tmp_path: Path) -> None:
        old, new = (tmp_path / f"prod-2026112{day}T020000Z.snap" for day in (2, 3))
        old.write_bytes(VALID_ARCHIVE)
        new.write_bytes(archives.dated(1795400000))
        (tmp_path / f"{old.name}.json").write_text(json.dumps({"index": 9000}))
        result = Runner(capsys, "vault_raft_snapshot_find", path=str(tmp_path))()
        assert f"has a lower Raft index than the older snapshot {old.name}" in str(result["remarks"])

    def test_find_skips_a_snapshot_with_a_damaged_manifest(self, capsys: Capture, tmp_path: Path) -> None:
        old, new = (tmp_path / f"prod-2026112{day}T020000Z.snap" for day in (2, 3))
        old.write_bytes(VALID_ARCHIVE)
        new.write_bytes(archives.dated(1795400000))
        (tmp_path / f"{new.name}.json").write_text("{")
        result = Runner(capsys, "vault_raft_snapshot_find", path=str(tmp_path))()
        assert result["path"] == str(old)
        assert f"{new}.json is damaged" in result["rejected"][0]["problem"]

    def test_find_returns_a_flagged_snapshot_only_by_name(self, capsys: Capture, tmp_path: Path) -> None:
        old, new = (tmp_path / f"prod-2026112{day}T020000Z.snap" for day in (2, 3))
        old.write_bytes(VALID_ARCHIVE)
        new.write_bytes(archives.dated(1795400000))
        sha256 = Runner(capsys, "vault_raft_snapshot_info", path=str(new))()["sha256"]
        (tmp_path / f"{new.name}.json").write_text(json.dumps({"sha256": sha256, "flagged": "it has 3 keys"}))
        result = Runner(capsys, "vault_raft_snapshot_find", path=str(tmp_path), candidates=1)()
        assert result["path"] == str(old)
        assert [rejected["name"] for rejected in result["rejected"]] == [new.name]
        assert "it has 3 keys" in result["rejected"][0]["problem"]
        assert Runner(capsys, "vault_raft_snapshot_find", path=str(new))()["path"] == str(new)
        old.unlink()
        assert (
            "it is flagged: it has 3 keys"
            in Runner(capsys, "vault_raft_snapshot_find", path=str(tmp_path)).fails()["msg"]
        )


class TestRestore:
    @pytest.fixture
    def run(self, cluster: FakeVault, capsys: Capture, tmp_path: Path) -> Runner:
        (tmp_path / "x.snap").write_bytes(VALID_ARCHIVE)

        def reload(_request: RecordedRequest) -> Answer:
            cluster.clear("GET", "sys/leader", URL)
            cluster.on("GET", "sys/leader", {"is_self": True, "leader_address": URL, "raft_applied_index": 4712})
            return Answer(204)

        for api in (API, f"{API}-force"):
            cluster.on("POST", api, call=reload)
        return for_vault(capsys, "vault_raft_restore", path=str(tmp_path / "x.snap"), **LOGIN)

    def peers(self, vault: FakeVault, count: int) -> None:
        peer = {"node_id": "x", "address": "x:8201", "leader": False, "voter": True}
        vault.on("GET", "sys/storage/raft/configuration", {"data": {"config": {"servers": [peer] * count}}})

    def posts(self, vault: FakeVault) -> list[str]:
        return [request.path for request in vault.seen if request.method == "POST" and request.path.startswith(API)]

    def test_check_mode_verifies_and_sends_nothing(self, run: Runner, cluster: FakeVault) -> None:
        result = run(check=True, force=True)
        assert (result["changed"], result["leader"], result["index"]) == (True, URL, 4711)
        assert self.posts(cluster) == []

    def test_check_mode_uses_the_leader_among_the_given_nodes(self, run: Runner, cluster: FakeVault) -> None:
        node(cluster, "https://vault-9:8200", 200, cluster_id="origin")
        cluster.clear("GET", "sys/leader", URL)
        cluster.on("GET", "sys/leader", {"is_self": False, "leader_address": "https://vault-9:8200"})
        assert run(check=True, nodes=[URL])["leader"] == URL

    def test_check_mode_fails_like_a_real_run(self, run: Runner, cluster: FakeVault, tmp_path: Path) -> None:
        node(cluster, URL, 200, storage_type="consul")
        assert run.fails(check=True)["error_type"] == "VaultConfigError"
        (tmp_path / "x.snap").write_bytes(b"")
        assert run.fails(check=True)["error_type"] == "SnapshotCorruptError"

    @pytest.mark.parametrize(("force", "api"), [(True, f"{API}-force"), (False, API)])
    def test_restores_once_per_run(self, run: Runner, cluster: FakeVault, force: bool, api: str) -> None:
        result = run(force=force)
        assert (result["changed"], result["leader"], result["sealed"]) == (True, URL, False)
        assert set(result["seconds"]) == {"peers", "verify", "upload", "reload", "nodes"}
        assert self.posts(cluster) == [api]

    def test_does_not_revoke_a_token_that_the_restore_invalidated(self, run: Runner, cluster: FakeVault) -> None:
        run(force=True)
        assert get_revoked_tokens(cluster) == []

    def test_sends_nothing_if_the_file_is_missing(self, run: Runner, cluster: FakeVault, tmp_path: Path) -> None:
        (tmp_path / "x.snap").unlink()
        assert "No snapshot was sent" in run.fails()["msg"]
        assert cluster.seen == []

    def test_a_snapshot_of_the_other_product_is_a_risk(self, run, cluster, monkeypatch):
        finish = PassportCollector.finish
        monkeypatch.setattr(PassportCollector, "finish", lambda collector: {**finish(collector), "product": "OpenBao"})
        assert [risk["name"] for risk in run.fails(force=True)["unaccepted_risks"]] == ["other_product"]
        assert self.posts(cluster) == []

    def test_does_not_restore_before_all_nodes_are_raft_peers(self, run: Runner, cluster: FakeVault) -> None:
        self.peers(cluster, 2)
        assert "does not have 3 Raft peers" in run.fails(force=True, nodes=[URL] * 3, nodes_timeout=0)["msg"]
        assert self.posts(cluster) == []
        assert run(force=True, nodes=[URL] * 2, nodes_timeout=0)["changed"] is True

    @pytest.mark.parametrize(
        ("status", "values", "problem", "missed"),
        [
            (429, {}, None, False),
            (503, {}, "is sealed", False),
            (429, {"cluster_id": "old"}, "failed to load the restored keys", True),
        ],
    )
    @pytest.mark.slow
    def test_reports_the_state_of_the_nodes_after_the_restore(
        self,
        run: Runner,
        cluster: FakeVault,
        status: int,
        values: dict[str, Any],
        problem: str | None,
        missed: bool,
    ) -> None:
        other = "https://vault-9:8200"
        self.peers(cluster, 2)
        node(cluster, other, status, **values)
        applied = (run.fails if problem else run)(force=True, nodes=[URL, other], nodes_timeout=0)
        assert (applied["changed"], applied["missed_restore"]) == (True, missed)
        if problem is None:
            assert applied["nodes_problem"] is None
        else:
            assert f"{other} {problem}" in applied["nodes_problem"]


def test_taken_at_value_is_in_utc(cluster: FakeVault, capsys: Capture, tmp_path: Path) -> None:
    taken_at = for_vault(capsys, "vault_raft_snapshot", dest=str(tmp_path), **LOGIN)()["taken_at"]
    assert datetime.fromisoformat(taken_at).tzinfo == timezone.utc

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the modules that use snapshot stores."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import is_hidden
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import TYPES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import get_options
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC
from lab import archives
from unit.modules.runner import Runner, for_vault
from unit.vault_api.fake import URL, Answer, FakeVault, Stream, errors, node

Capture = pytest.CaptureFixture[str]
API = "sys/storage/raft/snapshot"
VALID_ARCHIVE = archives.archive()


@pytest.fixture
def stores(tmp_path: Path) -> list[dict[str, Any]]:
    return [{"type": "filesystem", "path": str(tmp_path / name)} for name in ("a", "b")]


@pytest.fixture
def backup(vault: FakeVault, capsys: Capture, tmp_path: Path, stores: list[dict[str, Any]]) -> Runner:
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    vault.on("GET", API, call=lambda _request: Answer(200, Stream([VALID_ARCHIVE])))
    options = {"token": "hvs.operator", "stores": stores, "state_directory": str(tmp_path / "state")}
    return for_vault(capsys, "vault_snapshot_backup", **options)


def test_option_spec_matches_the_options_of_all_stores() -> None:
    accepted = set(STORES_SPEC["stores"]["options"])
    assert accepted - {"url", "type", "required", "retention", "interval_hours"} == {
        name for kind in TYPES for name in get_options(kind)
    }
    for secret in ("secret_key", "session_token", "proxies"):
        assert is_hidden(STORES_SPEC["stores"]["options"][secret])


class TestBackup:
    def test_takes_a_single_path_or_a_url(self, backup: Runner, tmp_path: Path) -> None:
        for name, form in (("c", str), ("d", lambda path: {"url": f"file://{path}"})):
            result = backup(stores=form(tmp_path / name))
            assert (tmp_path / name / result["snapshot"]["name"]).read_bytes() == VALID_ARCHIVE

    @pytest.mark.parametrize(
        "store",
        [
            "s3://bucket?secret_key=hunter2",
            {"url": "s3://bucket/a", "prefix": "b", "secret_key": "hunter2"},
            {"url": "s3://bucket/a", "secret_key": "hunter2", "checksum": "hunter2"},
        ],
    )
    def test_a_refused_url_shows_no_secret(self, backup: Runner, store: Any) -> None:
        result = backup.fails(stores=store)
        assert "stores" in result["msg"]
        assert "hunter2" not in str(result)

    def test_stores_a_snapshot_once_per_interval(self, backup: Runner, tmp_path: Path) -> None:
        before, applied, _again, after = backup.check_and_apply_twice(min_interval=3600)
        assert [before["result"], applied["result"], after["result"]] == ["success", "success", "skipped"]
        assert "valid snapshot" in after["skip_reason"]
        assert [one["verification_method"] for one in applied["destinations"]] == ["read back"] * 2
        name = applied["snapshot"]["name"]
        assert (tmp_path / "a" / name).read_bytes() == (tmp_path / "b" / name).read_bytes() == VALID_ARCHIVE
        assert [destination["verified"] for destination in applied["destinations"]] == [True, True]

    def test_a_partial_failure_reports_the_successful_copies(
        self, backup: Runner, stores: list[dict[str, Any]]
    ) -> None:
        partly_broken_stores = [stores[0], {"type": "filesystem", "path": "/nowhere/at/all"}]
        result = backup.fails(stores=partly_broken_stores)
        assert result["error_type"] == "StoreError"
        assert "/nowhere/at does not exist" in result["msg"]
        assert result["msg"] == result["problem"]
        assert [destination["verified"] for destination in result["destinations"]] == [True, False]
        assert result["changed"] is True

    def test_validates_the_retention(self, backup: Runner, stores: list[dict[str, Any]]) -> None:
        rule = {"max_age_days": 30, "min_count": 7}
        assert backup(stores=[{**stores[0], "retention": rule}])["result"] == "success"
        result = backup.fails(stores=[{**stores[0], "retention": {**rule, "min_count": 0}}])
        assert "min_count is 0" in result["msg"]


class TestStores:
    def test_lists_and_downloads_a_stored_snapshot(
        self, backup: Runner, capsys: Capture, tmp_path: Path, stores: list[dict[str, Any]]
    ) -> None:
        name = backup()["snapshot"]["name"]
        listing = Runner(capsys, "vault_snapshot_store_info", stores=stores)()
        assert (listing["changed"], listing["latest"]["name"]) == (False, name)
        assert len(listing["snapshots"]) == 2
        fetch = Runner(capsys, "vault_snapshot_fetch", stores=stores, dest=str(tmp_path / "x.snap"))
        before, applied, _again, after = fetch.check_and_apply_twice()
        assert [before["verified"], applied["verified"], after["verified"]] == [False, True, True]
        assert after["sha256"] == applied["sha256"]
        (tmp_path / "a" / name).write_bytes(VALID_ARCHIVE[:-1])
        (tmp_path / "b" / name).write_bytes(VALID_ARCHIVE[:-1])
        (tmp_path / "x.snap").unlink()
        result = fetch.fails()
        assert result["error_type"] == "SnapshotError"
        assert "truncated" in result["msg"]

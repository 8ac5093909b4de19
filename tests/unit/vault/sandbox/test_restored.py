# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The choice of objects, the verdicts, and the checks of the restore test, without a server."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from typing import Any, Optional
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    RestoredNodeError,
    VaultPermissionError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.pruning import delete_snapshots
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import secrets_compare, secrets_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import bubblewrap as sandbox
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore


class Side:
    """KV version 1 mounts by path, each with a UUID and the same secrets."""

    def __init__(self, secrets: dict[str, int], **mounts: str) -> None:
        self._secrets, self._mounts, self.listed = secrets, mounts or {"kv": "1"}, list[str]()

    def read_mounts(self) -> dict[str, Any]:
        return {
            f"sys/mounts/{path}": {"uuid": uuid, "type": "kv", "options": None} for path, uuid in self._mounts.items()
        }

    def list_names(self, collection: secrets_objects.Collection, directory: str) -> list[str]:
        self.listed.append(directory)
        if directory == "denied/":
            raise VaultPermissionError("permission denied")
        rests = (name.removeprefix(directory) for name in self._secrets if name.startswith(directory))
        return ["".join(rest.partition("/")[:2]) for rest in rests if collection.kind == secrets_objects.KV1]

    def describe(self, _collection: secrets_objects.Collection, name: str) -> Optional[dict[str, Any]]:
        return {"value": self._secrets[name]} if name in self._secrets else None


def run(old: Side, new: Side, *patterns: str) -> list[tuple[str, str]]:
    return [(one.path, one.status) for one in secrets_compare.compare(old, new, secrets_compare.Selection(patterns))]


@pytest.mark.parametrize(
    ("pattern", "names", "listed"),
    [
        ("kv/a/x", ["a/x"], []),
        ("kv/a", ["a"], []),
        ("kv/a/", ["a/b/x", "a/x"], ["a/", "a/b/"]),
        ("kv/a*x", ["a/b/x", "a/x", "ab/x"], ["", "a/", "a/b/", "ab/"]),
        ("kv/[c]", ["[c]"], []),
    ],
)
def test_only_the_selected_paths_are_listed(pattern: str, names: list[str], listed: list[str]) -> None:
    old = Side(dict.fromkeys(("a", "a/x", "a/b/x", "ab/x", "[c]", "c/x"), 1))
    assert run(old, Side({}), pattern) == [(f"kv/{name}", "missing") for name in names]
    assert old.listed == listed


def test_an_unreadable_directory_hides_no_other_object() -> None:
    results = run(Side({"denied/x": 1, "z": 1}), Side({"z": 2}), "kv/")
    assert set(results) == {("kv/denied/", "unreadable"), ("kv/z", "changed")}


def test_a_moved_mount_is_found_by_its_uuid_unless_its_path_is_in_use() -> None:
    old = Side({"a": 1})
    assert run(old, Side({}, moved="1"), "kv/a") == [("moved/a", "missing")]
    assert run(old, Side({}, moved="1", kv="2"), "kv/a") == [("kv/a", "missing")]
    assert run(old, Side({}, moved="1", kv="2"), "moved/a") == [("moved/a", "missing")]


def test_a_version_that_expired_after_the_snapshot_was_live_in_it() -> None:
    metadata = {"current_version": 1, "versions": {"1": {"deletion_time": "2020-01-01T00:00:00Z"}}}
    assert [secrets_objects.describe(secrets_objects.KV2, metadata, now)["state"] for now in (1, 0)] == [
        "live",
        "deleted",
    ]


def test_the_filters_keep_changes_of_unknown_time() -> None:
    since = secrets_compare.Selection(["*"], "1970-01-01T00:01:00Z", only_missing=True)
    rows = [("missing", 0), ("missing", 59), ("missing", 60), ("newer", 60), ("unreadable", 0)]
    assert [since.keeps(secrets_compare.Difference("a", "kv2", one, changed=time)) for one, time in rows] == [
        1,
        0,
        1,
        0,
        1,
    ]


def test_a_path_from_the_manifest_is_no_argument_of_bwrap(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sandbox, "Network", mock.MagicMock())
    monkeypatch.setattr(sandbox, "run_program", lambda _command: mock.Mock(status=0))
    monkeypatch.setattr(sandbox.shutil, "which", str)
    with ExitStack() as stack:
        box = sandbox.Sandbox(stack, tmp_path / "node", (), ())
        box.discard_audit_logs([{"socket_type": "unix", "address": "/../../proc/self/root/forged"}])
        assert "forged" not in " ".join(box.build_command("/bin/true", {})[0])
    assert list(tmp_path.rglob("forged")) == [tmp_path / "node/root/proc/self/root/forged"]


def test_the_node_reaches_only_its_kms_by_default() -> None:
    options = NodeOptions(seal_options={"region": "eu-west-1"})
    seals = {kind: options.get_seal({"seal_type": kind, "key_id": ""}, {}) for kind in ("awskms", "static")}
    assert options.list_allowed(seals["awskms"]) == {("kms.eu-west-1.amazonaws.com", 443)}
    assert options.list_allowed(seals["static"]) == set()


def test_a_snapshot_that_does_not_fit_is_refused(tmp_path: Path) -> None:
    with pytest.raises(RestoredNodeError, match="MiB of disk space"):
        workspace.check_resources(tmp_path, 2**50)


def test_an_unattended_test_refuses_key_shares() -> None:
    with pytest.raises(ConfigError, match="accepts no key shares"):
        restore_test.Settings.from_config({"node": {"key_shares": ["a"]}})


def test_only_a_large_loss_of_secrets_fails_the_test() -> None:
    with pytest.raises(RestoredNodeError, match="unmounted/ has 0"):
        restore_test._check_losses({"unmounted/": 12}, {}, 50)
    restore_test._check_losses({"a/": 100, "small/": 9}, {"a/": 50}, 50)
    with pytest.raises(RestoredNodeError, match="a/ has 49 instead of 100"):
        restore_test._check_losses({"a/": 100}, {"a/": 49}, 50)


def test_retention_deletes_the_result_with_its_snapshot(tmp_path: Path) -> None:
    for name in ("a.snap", "a.snap.json", "a.restore-test.snap.json"):
        (tmp_path / name).touch()
    store = FilesystemStore(str(tmp_path))
    assert list(delete_snapshots(store, store.list_snapshots())) == ["a.snap"]
    assert not list(tmp_path.iterdir())

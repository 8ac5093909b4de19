# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An escrow snapshot with writes that the chosen snapshot lacks. The server and the escrow are simulated."""

from __future__ import annotations

from datetime import datetime, timezone
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import list_escrows
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    snapshot_choice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.keys import Keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Origin,
    build_manifest,
    manifest_path,
    verify,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import download, without_seal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.escrow_choice import Candidate
from lab.stores import locate_escrow, open_store
from unit.vault.catalog.test_roll_forward import cluster, make_context, make_downloads  # noqa: F401

# ruff: noqa: F811


@pytest.fixture(autouse=True)
def _auto_unseal(monkeypatch):
    monkeypatch.setattr(download, "get_passport", lambda _snapshot: {"seal_type": "transit"})


def add_escrow(cluster, seconds, source_index, source="prod"):
    """The node that makes an escrow snapshot writes too, so the file has a higher index than its source."""
    cluster.apply(cluster.put("core/seal-config"))
    taken_at = datetime.fromtimestamp(cluster.time + seconds, timezone.utc)
    (folder := cluster.path / "escrow").mkdir(mode=0o700, exist_ok=True)
    file, _sha256 = cluster.save(folder / f"{source}-escrow-{taken_at:%Y%m%dT%H%M%SZ}.snap", cluster.index)
    manifest = build_manifest(file.name, verify(file), Origin("escrow", "id"), taken_at)
    write_json(manifest_path(file), {**manifest, "escrow_of": {"index": source_index, "cluster_name": source}})
    return file.name


def list_passed_over(found):
    return [one["name"] for one in found.to_dict().get("passed_over", ())]


CASES = {
    "same second, later write": (0, 1, True),
    "slow clock, later write": (-2, 1, True),
    "made from the chosen snapshot": (0, 0, False),
    "same second, earlier": (0, -1, False),
    "abandoned history": (-50, 1, False),
    "after a restore": (50, -1, True),
}


@pytest.mark.parametrize(("seconds", "entries", "is_newer"), CASES.values(), ids=CASES)
def test_the_raft_index_decides_whether_an_escrow_is_passed_over(cluster, seconds, entries, is_newer):
    cluster.back_up()
    name = add_escrow(cluster, seconds, cluster.index + entries)
    assert list_passed_over(snapshot_choice.find_snapshot(make_context(cluster))) == [name] * is_newer


def test_a_resumed_run_still_lists_it(cluster):
    name, context = add_escrow(cluster, 0, cluster.index + 1), make_context(cluster)
    context.state["snapshot"] = snapshot_choice.describe_found(context, snapshot_choice.find_snapshot(context))
    with mock.patch.object(snapshot_choice, "starts_over", return_value=False):
        assert list_passed_over(snapshot_choice.find_snapshot(context)) == [name]


def test_the_escrow_of_a_copy_does_not_hide_it(cluster):
    cluster.back_up()
    name = add_escrow(cluster, 20, cluster.index + 1)
    add_escrow(cluster, 40, cluster.index + 1, source="clone")
    assert list_passed_over(snapshot_choice.find_snapshot(make_context(cluster))) == [name]


@pytest.mark.parametrize(("seconds", "entries", "is_newer"), CASES.values(), ids=CASES)
def test_a_recovery_without_the_seal_key_restores_the_newer_one(cluster, seconds, entries, is_newer):
    backup = cluster.back_up()
    name = add_escrow(cluster, seconds, cluster.index + entries)
    [escrow] = list_escrows(open_store(locate_escrow(cluster.options)), datetime.now(timezone.utc))
    usable = without_seal.Usable(Candidate(escrow, Keys.read_file(cluster.path / backup)), lambda _keys: True)
    downloads = make_downloads(cluster)
    wanted = snapshot_choice.find_snapshot(make_context(cluster))

    found, _used = without_seal._choose_with_log(downloads, wanted, [usable])
    found = without_seal._take_place(downloads, found, wanted)

    assert (found.copy.entry.name, list_passed_over(found)) == (name if is_newer else backup, [])

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a replaced manifest cannot delete a snapshot, hide a risk, or break the result of a module."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.risks import (
    find_risks,
)
from lab import archives
from unit.modules.runner import Runner
from unit.vault.backup.test_job import serve, world  # noqa: F401 - world is a fixture
from unit.vault.backup.world import NOW, MemoryStore, World
from unit.vault.catalog.test_fetch import DAY, add
from unit.vault.recovery.test_preflight import SNAPSHOT, decide, fresh_node


def test_host_keeps_its_last_snapshot_of_a_key_generation(world: World) -> None:  # noqa: F811
    rule = {"max_age_days": 0, "min_count": 1, "keep_key_generations": True}
    for key in b"AABB":
        world.now += DAY
        serve(world.vault, archives.archive(archives.members(archives.encode_entry("core/recovery-key", bytes([key])))))
        assert world.run(destinations=[{"type": "filesystem", "path": "a", "retention": rule}]).outcome.is_success
        for manifest in world.store("a").manifests.values():
            manifest.clear()
    assert [name[11:13] for name in world.store("a").data] == ["26", "28"]


@pytest.mark.parametrize("ahead", [0, 9 * 3600])
def test_date_in_the_future_does_not_hide_the_leases(ahead: int) -> None:
    snapshot = {"taken_at": NOW.isoformat(), "passport": {"leases": {"db": 1}}}
    [message] = [risk.text for risk in find_risks(snapshot, {}, {}, NOW.timestamp() - ahead) if "lease" in risk.text]
    assert ("unknown age" in message) == bool(ahead)


@pytest.mark.parametrize(("version", "result"), [("1.21.0", "passed"), ("1.22.0", "not checked")])
def test_plan_reports_a_newer_version_in_the_snapshot(version: str, result: str) -> None:
    decision = decide([fresh_node()], snapshot={**SNAPSHOT, "passport": {"versions": ["1.9.0", version]}})
    assert (decision.problems, decision.checks[1]["result"]) == ([], result)
    assert version in decision.checks[1]["detail"]


def test_values_in_a_manifest_are_escaped_with_no_log(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    name = add(store := MemoryStore("a"), NOW)
    (tmp_path / name).write_bytes(store.data[name])
    (tmp_path / f"{name}.json").write_text(json.dumps({**store.manifests[name], "values": {"__ansible_type": "z"}}))
    result = Runner(capsys, "vault_raft_snapshot_find")(path=str(tmp_path), no_log=True)
    assert result["manifest"]["values"] == {"\\x5f_ansible_type": "z"}


@pytest.mark.parametrize("forged", [{"sha256": "0" * 64}, {"index": 987654}])
def test_check_mode_compares_a_snapshot_with_its_manifest(tmp_path: Path, forged: dict[str, object]) -> None:
    name = add(store := MemoryStore("a"), NOW)
    store.manifests[name].update(forged, passport=None)
    with pytest.raises(CustodesError, match="but its manifest"):
        fetch([store], Request.parse(name), tmp_path, 1, NOW, check=True)

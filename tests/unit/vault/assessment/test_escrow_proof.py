# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore with the escrow snapshot outranks the marks of the keys. The snapshots and the node are simulated."""

from dataclasses import replace
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3Error, SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.stores import observe_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.escrow_check import check_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import MARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import add_trial
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import ESCROW, SHARES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.checks import (
    FAILED,
    NOT_TESTED,
    PROVEN,
    Check,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.rehearsal import Rehearsal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.run import _make_trial
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, write_manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import escrow_choice
from lab.archives import write_archive
from lab.recovery_settings import make_settings
from lab.sealed import SHARE, list_escrow_entries, list_kms_entries
from lab.stores import open_store, spec
from unit.vault.assessment.test_assessment import CLUSTER, DAY, NOW, row

ROOT, RECOVERY = "core/hsm/barrier-unseal-keys", "core/recovery-key"


class World:
    """A store with an escrow snapshot. Each event takes a minute, and ends with a backup."""

    def __init__(self, path):
        self.path, self.store, self.now = path, open_store(str(path)), NOW - DAY
        self.entries = dict(list_kms_entries())
        self.back_up()
        (path / "escrow").mkdir()
        escrow = self._save(path / "escrow", "prod-escrow", list_escrow_entries(), "shamir")
        escrow["escrow_of"] = {name: self.newest["passport"][name] for name in MARKS}
        open_store(str(path / "escrow")).write_manifest(escrow["name"], escrow)

    @property
    def time(self):
        return datetime.fromtimestamp(self.now, timezone.utc)

    def _save(self, folder, name, entries, seal):
        file = folder / f"{name}-{self.time:%Y%m%dT%H%M%SZ}.snap"
        write_archive(file, entries)
        origin = Origin(cluster_id="id", cluster_name="prod", vault_version="2.7.0", seal_type=seal)
        return write_manifest(file, verify_file(file), origin, self.time)

    def play(self, events):
        for event in events.split():
            getattr(self, event)()
            self.back_up()

    def back_up(self):
        self.now += 60
        self.newest = self._save(self.path, "prod", sorted(self.entries.items()), "awskms")

    def rotate_root(self):
        self.entries[ROOT] = b"\x0a\x20%032d" % self.now

    def rekey(self):
        self.entries[RECOVERY] += b"r"

    def rotate_seal(self):
        self.rotate_root()
        self.rekey()

    def prove(self, result=PROVEN, **changes):
        recovery = make_settings("", store={"type": "filesystem", "path": str(self.path)})
        found = find(self.path, 1, self.time)
        rehearsal = Rehearsal(SimpleNamespace(recovery=recovery, key_shares=[SHARE]), None, found)
        rehearsal._restore_combined = lambda *_arguments: Check(result, "")
        rehearsal.checks[ESCROW] = rehearsal._open_with_escrow()
        add_trial(self.store, {**_make_trial(rehearsal, found), "ended_at": self.now, **changes})

    def fail(self):
        self.prove(FAILED)

    def prove_another(self):
        self.prove(escrow="deleted.snap")

    def prove_old_shares(self):
        self.prove(failed=[SHARES])


HISTORIES = [
    ("rotate_seal", "unknown", True),
    ("rotate_seal prove", "survives", False),
    ("rotate_seal rotate_seal prove", "survives", False),
    ("prove rotate_seal", "unknown", True),
    ("rotate_seal prove rotate_seal", "unknown", True),
    ("rotate_seal prove rotate_root", "unknown", True),
    ("rotate_seal prove rekey", "unknown", True),
    ("rotate_seal prove fail", "unknown", True),
    ("rotate_seal fail prove", "survives", False),
    ("rotate_seal prove_another", "unknown", True),
    ("rekey prove", "survives", True),
    ("rotate_seal rekey prove_old_shares", "survives", True),
]


@pytest.mark.parametrize(("events", "verdict", "is_outdated"), HISTORIES)
def test_the_newest_evidence_decides_the_loss_of_the_seal_key(tmp_path, events, verdict, is_outdated):
    world = World(tmp_path)
    world.play(events)
    keys = world.newest["passport"]
    stores = observe_stores([spec(str(tmp_path))], replace(CLUSTER, keys=keys), NOW)
    found = row("seal_key_lost", stores=stores, keys=keys)
    assert (found["verdict"], bool(found["fix"])) == (verdict, is_outdated), found["why"]
    if verdict == "survives":
        assert found["seconds_at_risk"] == NOW - world.now
    folder = open_store(str(tmp_path / "escrow"))
    assert check_escrow([folder], world.newest, None, world.time, [world.store]).is_outdated is is_outdated


def test_the_folder_of_the_escrow_is_not_counted_as_a_store(tmp_path):
    world = World(tmp_path)
    world.play("prove")
    keys = world.newest["passport"]
    stores = observe_stores([spec(str(tmp_path))], replace(CLUSTER, keys=keys), NOW)
    assert "1 of 1 stores, the escrow snapshot" in row("seal_key_lost", stores=stores, keys=keys)["covers"]


@pytest.mark.parametrize(
    ("error", "result"),
    [
        (S3Error("Denied.", "AccessDenied", 403), FAILED),
        (SnapshotError("Damaged."), FAILED),
        (S3Error("Busy.", "SlowDown", 503), NOT_TESTED),
    ],
)
def test_an_unreadable_escrow_snapshot_fails_the_proof_unless_its_store_is_down(tmp_path, monkeypatch, error, result):
    def read_keys(_copy):
        raise error

    world = World(tmp_path)
    monkeypatch.setattr(escrow_choice, "read_keys", read_keys)
    recovery = make_settings("", store={"type": "filesystem", "path": str(tmp_path)})
    rehearsal = Rehearsal(SimpleNamespace(recovery=recovery, key_shares=[SHARE]), None, find(tmp_path, 1, world.time))
    assert rehearsal._open_with_escrow()[0] == result

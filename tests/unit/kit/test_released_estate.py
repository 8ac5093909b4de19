# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the kit and the store that protect_vault of 2a401dbb wrote for a real OpenBao with an archived log.

One path in the kit was replaced, with the checksums in kit.json. The store lacks the saved programs.
"""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit_info import read_kit, read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.backup import restore_note
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_datetime
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.evidence import read_record
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.kit_record import read_kit_record
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.retrieval import fetch_state
from ansible_collections.custodes.security_dr.plugins.module_utils.kit import directory as kit
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.servers import read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.stores import open_store
from unit.backup.test_released import copy, options
from unit.kit.test_kit import Cipher, path, source  # noqa: F401
from unit.kit.test_released_kit import REAL_PASSWORD, RELEASED, plant_sample

COMMIT = "2a401dbb"


def load(pattern):
    [file] = (RELEASED / COMMIT).glob(pattern)
    return json.loads(file.read_text())


@pytest.fixture
def variables(path):  # noqa: F811
    plant_sample(path, COMMIT)
    return read_kit(path, Cipher(REAL_PASSWORD))["variables"]


@pytest.fixture
def store(variables, tmp_path):
    directory = copy(COMMIT, "snapshot_store", tmp_path)
    return open_store({**options(directory), "log_key": variables["vault_recovery_store"]["log_key"]})


def test_the_servers_open_whole_and_survive_an_update(path, source, variables):  # noqa: F811
    old, saved = load("kit/servers.json.txt"), read_servers(path)
    assert saved.servers == {name: {**one, "gaps": [], "rotated_logs": []} for name, one in old["servers"].items()}
    assert (saved.stored, saved.own_pki) == (old["stored"], old["own_pki"])
    request = Request(load("kit/kit.json.txt")["cluster_id"], "prod", variables, read_kit_hosts(path))
    kit.write_kit(path, request, Cipher(REAL_PASSWORD), source, check_mode=False)
    assert (read_servers(path), read_kit(path, Cipher(REAL_PASSWORD))["variables"]) == (saved, variables)
    assert not (path / kit.EDITED).exists()


def test_the_log_gives_the_state_that_the_release_has_recovered(store, tmp_path):
    recovered = load("rebuild_journal/8.json")["snapshot"]
    found = fetch_state([store], NEWEST, tmp_path, 3)
    assert found.info.index > found.base.info.index
    assert (found.info.index, found.info.state_size) == (recovered["index"], recovered["state_size"])
    assert (found.info.key_counts, found.log_notes) == (recovered["key_counts"], [])


def test_the_records_in_the_store_open_whole(store):
    record = {"format": 1, **read_kit_record(store)._asdict()}
    assert load("snapshot_store/kit-record.snap.json").items() <= record.items()
    [old], [trial] = load("snapshot_store/restore-evidence.snap.json")["trials"], read_record(store)
    assert trial == {**old, "escrow": "", "seconds": 0, "ended_at": parse_datetime(old["ended_at"]).timestamp()}


def test_the_note_of_the_restore_opens_whole(monkeypatch):
    monkeypatch.setattr(restore_note, "NOTE_FILE", str(RELEASED / COMMIT / "restored.json"))
    old = load("restored.json")
    assert {"format": 1, **vars(restore_note.read_note(old["cluster_id"]))} == {**old, "lasting_keys": 0}

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the kit and the store that protect_vault of a release wrote for a real OpenBao with an archived log.

The path of the SSH configuration in each kit was replaced, with the checksums in kit.json. The stores lack the saved
programs. All credentials are those of deleted lab servers.

The nodes of a6cb43ae had no systemd, so its kit has no saved server. The paths in its inventory were replaced, with the
checksum. `custodes kit-record` wrote its record of the kit, and `write_note` its note for the recovered snapshot.
Its separate servers.json is from `Capture` with real files and a simulated process. The directory of those files and
the name of the host were replaced, and the entries of the directories above it were removed.
"""

import json
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import NewerFormatError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_datetime
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import restore_note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import read_kit_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import read_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory as kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers, read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.installed import (
    InstalledAgent,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite import (
    NewHost,
    plan_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import (
    read_kit,
    read_kit_hosts,
)
from lab.stores import open_store
from unit.vault.backup.test_released import copy, options
from unit.vault.kit.test_kit import Cipher, path, source  # noqa: F401
from unit.vault.kit.test_released_kit import REAL_PASSWORD, RELEASED, plant_sample


@pytest.fixture(params=["2a401dbb", "32a75d5d", "a6cb43ae"])
def commit(request):
    return request.param


def load(commit, pattern):
    [file] = (RELEASED / commit).glob(pattern)
    return json.loads(file.read_text())


@pytest.fixture
def variables(commit, path):  # noqa: F811
    plant_sample(path, commit)
    return read_kit(path, Cipher(REAL_PASSWORD))["variables"]


@pytest.fixture
def store(commit, variables, tmp_path):
    directory = copy(commit, "snapshot_store", tmp_path)
    return open_store({**options(directory), "log_key": variables["vault_recovery_store"]["log_key"]})


def test_the_servers_open_whole_and_survive_an_update(commit, path, source, variables):  # noqa: F811
    old, saved = load(commit, "kit/servers.json.txt"), read_servers(path)
    assert saved.servers == {name: {"gaps": [], "rotated_logs": [], **one} for name, one in old["servers"].items()}
    assert (saved.stored, saved.own_pki) == (old["stored"], old["own_pki"])
    assert saved.unsaved == old["unsaved"]
    request = Request(load(commit, "kit/kit.json.txt")["cluster_id"], "prod", variables, read_kit_hosts(path))
    kit.write_kit(path, request, Cipher(REAL_PASSWORD), source, check_mode=False)
    assert (read_servers(path), read_kit(path, Cipher(REAL_PASSWORD))["variables"]) == (saved, variables)
    assert not (path / kit.EDITED).exists()


def test_servers_of_version_2_open_whole_and_give_a_new_host():
    old, saved = load("a6cb43ae", "servers.json"), read_servers(RELEASED / "a6cb43ae")
    assert {"format": 2, **vars(saved)} == old
    assert saved.servers["old-1"]["rotated_logs"] == ["/opt/vault/audit/log"]
    assert saved.list_gaps() == [
        "Set up the unit consul.service, on which the saved server's unit depends.",
        "Set up the syslog service that keeps or forwards the log of the audit device syslog/.",
    ]
    plans = plan_hosts(saved.servers, [NewHost("new-1", "new-1.vault.test")], is_seal_lost=False)
    entries = {entry["path"]: entry for entry in plans["new-1"]["server"]["entries"]}
    config = entries["/opt/vault/conf/raft.json"]["content"] + entries["/opt/vault/conf/main.hcl"]["content"]
    assert "https://new-1.vault.test:8200" in config
    assert "eu-west-1" in config
    assert [entries["/opt/vault/release/vault"]["sha256"]] == old["stored"]


def test_the_log_gives_the_state_that_the_release_has_recovered(commit, store, tmp_path):
    recovered = load(commit, "*_journal/8.json")["snapshot"]
    found = fetch_state([store], NEWEST, tmp_path, 3)
    assert found.info.index > found.base.info.index
    assert (found.info.index, found.info.state_size) == (recovered["index"], recovered["state_size"])
    assert (found.info.key_counts, found.log_notes) == (recovered["key_counts"], [])


def test_the_records_in_the_store_open_whole(commit, store):
    record = {"format": 1, **read_kit_record(store)._asdict()}
    assert load(commit, "snapshot_store/kit-record.snap.json").items() <= record.items()
    [old], [trial] = load(commit, "snapshot_store/restore-evidence.snap.json")["trials"], read_record(store)
    assert trial["snapshot"].pop("vault_version") == ""
    added = {"escrow": "", "seconds": 0, "program": "", "server_mark": "", "method": ""}
    assert trial == {**added, **old, "ended_at": parse_datetime(old["ended_at"]).timestamp()}


def test_the_note_of_the_restore_opens_whole(commit, monkeypatch):
    monkeypatch.setattr(restore_note, "NOTE_FILE", str(RELEASED / commit / "restored.json"))
    old = load(commit, "restored.json")
    assert {"format": 1, **vars(restore_note.read_note(old["cluster_id"]))} == {"lasting_keys": 0, **old}


def test_the_agent_keeps_the_stores_that_came_from_vault_store(monkeypatch):
    read, samples = host._read, RELEASED / "32a75d5d/agent_config"
    monkeypatch.setattr(host, "_read", lambda file: read(samples / Path(file).name))
    monkeypatch.setattr(host, "read_secret", lambda _file: "invented")
    facts = {"configs": {}, "credentials": {}}
    host._add_installed(facts, "", [])
    assert [store.label for store in InstalledAgent.from_facts(facts).added_stores] == ["s3://backups/prod"]


def test_a_newer_list_of_added_stores_is_not_taken_for_an_empty_one(monkeypatch, tmp_path):
    file = tmp_path / "protect_vault.json"
    file.write_text('{"format": 2, "destinations": ["s3://backups/prod"]}')
    monkeypatch.setattr(host, "ADDED_STORES", str(file))
    with pytest.raises(NewerFormatError, match="format 2"):
        host._add_installed({"configs": {}, "credentials": {}}, "", [])


@pytest.mark.parametrize("commit", ["2a401dbb", "32a75d5d"])
@pytest.mark.parametrize(("has_servers", "arguments"), [(True, " -i new-hosts"), (False, "")])
def test_the_command_for_a_total_loss_names_the_new_hosts(commit, path, source, variables, has_servers, arguments):  # noqa: F811
    servers = read_servers(path) if has_servers else SavedServers()
    cluster_id = load(commit, "kit/kit.json.txt")["cluster_id"]
    request = Request(cluster_id, "prod", variables, read_kit_hosts(path), servers=servers)
    kit.write_kit(path, request, Cipher(REAL_PASSWORD), source, check_mode=False)
    assert f"vault-lost.md):\n\n    ansible-playbook recover-vault.yml{arguments}\n" in (path / "README.md").read_text()

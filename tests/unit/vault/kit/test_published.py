# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A copy of a real kit fetches from a real directory store, in which an intruder works. Ansible's task is simulated."""

import io
import json
import os
import shutil
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.kit_upkeep import put_everywhere
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import kit_content
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    write_kit_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory, published, sealing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import (
    COLLECTION,
    INVENTORY,
    VARIABLES,
    Request,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers, read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.staleness import check_staleness
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import filesystem
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit import fetching, publishing, recalling, this_run
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit, read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import check_kit, read_edition
from lab.stores import open_store, spec
from unit.closed_port import CLOSED
from unit.vault.kit.test_kit import plant, read_all, source  # noqa: F401
from unit.vault.protection.estate import PlainCipher

DAY = 24 * 3600
LOG_KEY = "ab" * 32


def publish(kit, key, store):
    """Do what the controller and an agent do at the end of a run. Return the name of the content."""
    edition = read_edition(kit)
    request = {"name": edition.revision.name, "token": sealing.seal(key, directory.read_content(kit))}
    assert put_everywhere([spec(store)], request)[1] == []
    record = describe_kit(edition.cluster_id, [], {}, "", True, edition=edition.describe())
    write_kit_record(open_store(store), record, time.time())
    return edition.revision.name


class Team:
    """`safe` is the copy of the first content."""

    def __init__(self, place, store, collection, monkeypatch):
        self.store, self.source, self.key = store, collection, sealing.new_key()
        self.kit, self.safe, self.said, self.accepted = place / "kit", place / "safe", [], {}
        self._monkeypatch = monkeypatch
        for name, path in {"DIRECTORY": "run", "FETCHED": "run/fetched", "EARLIER": "run/earlier"}.items():
            monkeypatch.setattr(this_run, name, place / path)
        monkeypatch.setattr(fetching, "VaultCipher", lambda *_arguments: PlainCipher())
        monkeypatch.setattr(fetching, "_say", self.said.append)
        monkeypatch.setattr(fetching.constants, "VARIABLE_PLUGINS_ENABLED", ["custodes.security_dr._kit"])
        self.first = self.protect("first")
        shutil.copytree(self.kit, self.safe)

    def protect(self, host, *, days_ago=0, kit=None, key=None):
        hosts = {host: {"vault_api_addr": f"https://{host}:8200"}}
        variables = {"vault_recovery_store": {**self.store, "log_key": LOG_KEY}}
        request = Request("id", "prod", variables, hosts, servers=SavedServers({}, {host: ""}), key=key or self.key)
        with self._monkeypatch.context() as patch:
            patch.setattr(sealing, "time", SimpleNamespace(time=lambda: time.time() - days_ago * DAY))
            directory.write_kit(kit or self.kit, request, PlainCipher(), self.source, check_mode=False)
        return publish(kit or self.kit, request.key, self.store)

    def fetch(self, *, may_go_on=True, **variables):
        """Begin a playbook in the safe's copy. Return its nodes, and the kinds of the risks that stop a recovery."""
        shutil.rmtree(this_run.DIRECTORY, ignore_errors=True)
        variables |= yaml.safe_load((self.safe / VARIABLES).read_text())
        of_task = {"ansible_inventory_sources": [str(self.safe / INVENTORY)], "hostvars": {"localhost": variables}}
        task = SimpleNamespace(variables=of_task, templar=None, consent=Consent(self.accepted.get))
        fetching.update(task, [spec(self.store)], may_go_on=may_go_on)
        risks = check_kit(of_task, [spec(self.store)]).risks
        return list(read_kit_hosts(self.safe)), [risk.kind.name for risk in risks]

    def locate(self, name):
        return Path(self.store["path"], "kit", name)


@pytest.fixture
def team(tmp_path, source, monkeypatch):  # noqa: F811
    return Team(tmp_path, {"type": "filesystem", "path": str(tmp_path / "store")}, source, monkeypatch)


def test_the_copy_becomes_the_newest_kit_and_keeps_the_operators_files(team):
    plant(team.safe, {"group_vars/all/local.yml": "mine: 1", "ansible.cfg": "[defaults]"})
    assert (team.fetch(), team.said) == ((["first"], []), [])
    for host in ("second", "third"):
        team.protect(host)
    assert team.fetch() == (["third"], [])
    assert read_all(team.safe) == read_all(team.kit) | {
        "group_vars/all/local.yml": b"mine: 1",
        "ansible.cfg": b"[defaults]",
    }


def test_a_run_without_a_change_publishes_nothing_and_the_store_has_no_readable_byte(team):
    assert team.protect("first") == team.first
    stored = b"".join(read_all(Path(team.store["path"])).values())
    assert [word for word in (b"first", b"ANSIBLE_VAULT", b"PK\x03", LOG_KEY.encode()) if word in stored] == []


def forge(team, name):
    """Return a content with the intruder's host, sealed with the only key that a node has."""
    files = directory.read_content(team.kit) | {INVENTORY: b"vault: {hosts: {intruder: {}}}"}
    files["kit.json"] = json.dumps({**json.loads(files["kit.json"]), "revisions": [name]}).encode()
    return sealing.seal(f"1.{LOG_KEY[:43]}=", files).encode()


def add_forged(team, newest):
    name = sealing.name_content(LOG_KEY, "0" * 16, kit_content.Revision.parse(newest)).name
    team.locate(name).write_bytes(forge(team, name))


def replay_under_a_later_name(team, newest):
    shutil.copy(team.locate(team.first), team.locate(f"9{newest}"))


def flood(team, newest):
    for number in range(300):
        team.locate(f"9{number:010d}-{newest.partition('-')[2]}").write_bytes(b"")


def overwrite(team, newest):
    team.locate(newest).write_bytes(forge(team, newest))


def replay_over_it(team, newest):
    shutil.copy(team.locate(team.first), team.locate(newest))


def inflate(team, newest):
    os.truncate(team.locate(newest), 2**40)


def flood_beyond_the_listing(team, newest):
    flood(team, newest)
    for number in range(300):
        team.locate(str(number)).write_bytes(b"")


def delete(team, newest):
    team.locate(newest).unlink()


@pytest.mark.parametrize("attack", [add_forged, replay_under_a_later_name, flood])
def test_a_forged_name_is_ignored(team, attack):
    attack(team, team.protect("second"))
    assert team.fetch() == (["second"], [])


@pytest.mark.parametrize("attack", [overwrite, replay_over_it, inflate, flood_beyond_the_listing, delete])
def test_a_lost_content_stops_the_recovery_and_changes_no_byte(team, attack, monkeypatch):
    monkeypatch.setattr(filesystem, "MAX_ENTRIES", 500)
    monkeypatch.setattr(published, "MAX_BYTES", 2**20)
    record = Path(team.store["path"], "kit-record.snap.json")
    before, first_record = read_all(team.safe), record.read_bytes()
    attack(team, team.protect("second"))
    if attack is not delete:
        record.write_bytes(first_record)
    assert team.fetch() == (["first"], ["old_kit"])
    assert read_all(team.safe) == before


@pytest.mark.parametrize("attack", [overwrite, delete, add_forged])
def test_the_proof_of_a_current_copy_reads_what_the_others_need(team, attack):
    attack(team, team.first)
    variables = yaml.safe_load((team.safe / VARIABLES).read_text())
    of_task = {"ansible_inventory_sources": [str(team.safe / INVENTORY)], "hostvars": {"localhost": variables}}
    assert bool(fetching.prove_edition(of_task, [spec(team.store)]).problem) == (attack is not add_forged)


def test_a_copy_never_goes_back(team):
    newest = team.protect("second")
    team.fetch()
    delete(team, newest)
    assert team.fetch() == (["second"], [])


def test_a_copy_that_could_not_fetch_does_not_replace_the_newest_content(team):
    team.protect("second")
    later = sealing.name_content(team.key, "0" * 16, read_edition(team.kit).revision).name
    request = {"name": later, "token": "stale", "known": [team.first, later]}
    assert "has not fetched" in put_everywhere([spec(team.store)], request)[1][0]
    assert team.fetch() == (["second"], [])


def test_a_copy_that_was_updated_without_the_newest_content_is_old(team):
    team.protect("second")
    record = Path(team.store["path"], "kit-record.snap.json")
    before = record.read_bytes()
    delete(team, team.protect("fork", kit=team.safe, days_ago=-1))
    record.write_bytes(before)
    assert team.fetch() == (["fork"], ["old_kit"])


def test_a_content_that_one_host_cannot_store_keeps_the_old_logins_and_is_sent_again(team, monkeypatch):
    newest, remarks = team.protect("second"), []
    delete(team, newest)
    monkeypatch.setattr(publishing.run_state, "report", remarks.append)
    kit = SimpleNamespace(path=team.kit, read_key=lambda _password: team.key)
    kit.read = lambda _password: read_kit(team.kit, PlainCipher())
    publishing.publish(kit, "password", lambda _request: (True, ["The disk is full."]))
    assert [type(remark).__name__ for remark in remarks] == ["OpenPoint"]
    assert check_staleness([spec(team.store)], read_edition(team.safe)).is_old
    assert publishing.publish(kit, "password", publishing.send_from_controller([spec(team.store)]))
    assert not this_run.get("is_accepted")
    assert team.fetch() == (["second"], [])


def test_a_takeover_beside_an_old_directory_begins_with_the_newest_content(team):
    newest = team.protect("second")
    kit = SimpleNamespace(path=team.safe, is_inside=False, open_cipher=lambda _password: PlainCipher())
    kit.read = lambda _password: read_kit(team.safe, PlainCipher())
    recalling.catch_up(kit, PlainCipher().password)
    assert (list(read_kit_hosts(team.safe)), read_edition(team.safe).revisions[-1]) == (["second"], newest)


def test_a_run_does_not_go_on_with_other_hosts_than_the_operator_has_entered(team):
    team.protect("second")
    plant(team.safe, {INVENTORY: "vault: {hosts: {mine: {}}}"})
    with pytest.raises(ConfigError, match=r"your changes of inventory\.yml, which are now in .*/edited"):
        team.fetch()


def test_an_agent_stores_a_content_that_a_job_gets_in_parts(team, tmp_path):
    token = team.locate(team.first).read_text()
    delete(team, team.first)
    plant(tmp_path / "parts", {"part-0": token[:100], "part-1": token[100:]})
    config = {"vault": {"url": f"https://{CLOSED}"}, "state_directory": str(tmp_path), "destinations": [team.store]}
    plant(tmp_path, {"snapshot.json": json.dumps(config)})
    request = json.dumps({"content": {"name": team.first}})
    answers = []
    for parts in ([], [f"--parts={tmp_path / 'parts'}"], []):
        command = ["kit-record", f"--config={tmp_path / 'snapshot.json'}", f"--record={request}", *parts]
        out = io.StringIO()
        assert cli.main(command, {"VAULT_TOKEN": "t"}, out) == 0
        answers.append(json.loads(out.getvalue())["changed"])
    assert (answers, team.locate(team.first).read_text()) == ([True, True, False], token)


def test_a_clock_that_is_behind_still_publishes_the_newest_content(team):
    team.protect("second", days_ago=100)
    assert team.fetch() == (["second"], [])


def test_a_copy_with_an_earlier_key_is_told_and_reads_nothing(team):
    team.protect("second", key=sealing.new_key(team.key))
    assert team.fetch() == (["first"], ["old_kit"])


def test_without_the_store_the_copy_says_how_old_it_is(team):
    shutil.rmtree(team.store["path"])
    assert team.fetch() == (["first"], [])
    assert "0 days old" in team.said[0]


def test_a_read_only_copy_is_old(team, monkeypatch):
    team.protect("second")
    monkeypatch.setattr(os, "access", lambda *_arguments: False)
    assert team.fetch() == (["first"], ["old_kit"])
    assert "cp -R" in team.said[0]


def test_new_code_needs_consent_and_a_second_command(team):
    plant(team.source, {"plugins/modules/a.py": "newer"})
    team.protect("second")
    before = read_all(team.safe)
    with pytest.raises(RiskError) as refusal:
        team.fetch()
    assert read_all(team.safe) == before
    team.accepted["custodes_accept_risks"] = refusal.value.risks[0].name
    with pytest.raises(ConfigError, match="same command again"):
        team.fetch()
    assert (team.safe / "collections" / COLLECTION / "plugins/modules/a.py").read_text() == "newer"
    assert team.fetch() == (["second"], [])


def test_a_run_that_has_used_the_old_variables_starts_again(team):
    team.protect("second")
    with pytest.raises(ConfigError, match="same command again"):
        team.fetch(may_go_on=False)


def format_ago(days, pattern="%Y-%m-%dT%H:%M:%SZ"):
    return time.strftime(pattern, time.gmtime(time.time() - days * DAY))


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"vault_recovery_snapshot": format_ago(5)}, "clean"),
        ({"vault_recovery_snapshot": format_ago(5, "prod-%Y%m%dT%H%M%SZ.snap")}, "clean"),
        ({"vault_kit_time": format_ago(5)}, "clean"),
        ({"vault_recovery_snapshot": format_ago(5), "vault_kit_time": "latest"}, None),
        ({"vault_recovery_snapshot": format_ago(1)}, None),
    ],
)
def test_an_earlier_time_gets_the_servers_of_that_time(team, variables, expected):
    team.protect("clean", days_ago=10)
    team.protect("intruded", days_ago=2)
    assert team.fetch(**variables) == (["intruded"], [])
    earlier = this_run.find_earlier()
    assert (earlier and list(read_servers(earlier).unsaved)) == (expected and [expected])


def test_a_content_stays_while_a_snapshot_of_its_time_does(team):
    plant(Path(team.store["path"]), {format_ago(95, "prod-%Y%m%dT%H%M%SZ.snap"): ""})
    names = {days: team.protect(f"day-{days}", days_ago=days) for days in (100, 90, 80, 20, 10)}
    assert [days for days, name in names.items() if team.locate(name).exists()] == [100, 80, 20, 10]


def test_the_small_files_give_a_directory_that_the_next_fetch_completes(team):
    shutil.rmtree(team.safe)
    directory.install_content(team.safe, directory.read_content(team.kit, only_small=True))
    team.accepted["custodes_accept_risks"] = f"new_collection:{directory.read_marker(team.kit)['collection'][:12]}"
    with pytest.raises(ConfigError, match="same command again"):
        team.fetch()
    assert read_all(team.safe) == read_all(team.kit)

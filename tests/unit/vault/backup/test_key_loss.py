# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keys that expire by design are no mass deletion, for the backup, the replay and the events. Vault is simulated."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import restore_note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.events import find_events
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.replay import Stop
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.expiring import LastingKeys
from hypothesis import given
from hypothesis import strategies as st
from lab import archives
from unit.vault.backup.test_job import DAY, serve, world  # noqa: F401 - fixture
from unit.vault.backup.world import CLUSTER_ID
from unit.vault.raft_log.simulated_server import Server, delete
from unit.vault.raft_log.test_replay import run  # noqa: F401 - fixture

SERIAL = "0a-" * 19
LEASE, CERTIFICATE, SECRET = "sys/expire/id/auth/a/login/h{}", f"logical/pki/certs/{SERIAL}{{}}", "logical/kv/app/{}"
BASE = ["core/keyring", "logical/pki/crls/config", "logical/ssh/salt", "logical/kv/zone"]
EXPIRING = [
    LEASE,
    CERTIFICATE,
    "namespaces/n/sys/token/accessor/h{}",
    "sys/counters/activity/log/entity/1/{}",
    "auth/a/secret_id/0f/{}",
    "logical/cubbyhole/blTJRh5a2IpMDSR7qykES{:03}/response",
    "logical/ssh/otp/{:064}",
    f"logical/aws/wal/{CLUSTER_ID[:-3]}{{:03}}",
    f"logical/pki/acme/accounts/{CLUSTER_ID}/orders/{{}}",
]
LASTING = [
    SECRET,
    "sys/token/roles/{}",
    "auth/a/role/secret_id/{}",
    "logical/kv/sys/expire/id/{}",
    "logical/kv/secret_id/{}",
    "logical/kv/certs/host{}",
    "logical/kv/wal/{}",
    "logical/commits/{:040}/key",
]
LOOKALIKES = [f"logical/kv/certs/{SERIAL}{{}}", "logical/kv/productionDatabaseConfig/{}", "logical/kv/otp/{:064}"]


def many(form, count=100):
    return [form.format(number) for number in range(count)]


@pytest.fixture
def back_up(world):  # noqa: F811
    def take(keys=()):
        state = b"".join(archives.encode_entry(key, b"value") for key in sorted([*BASE, *keys]))
        serve(world.vault, archives.archive(archives.members(state)))
        world.now += DAY
        return world.run()

    return take


@pytest.mark.parametrize("form", EXPIRING + LASTING + LOOKALIKES)
def test_only_the_deletion_of_lasting_keys_counts(back_up, run, form):  # noqa: F811
    assert sum(back_up(many(form)).snapshot["key_counts"].values()) == len(BASE) + 100
    server = Server(BASE + many(form))
    server.apply(*map(delete, many(form)))
    expected = ("success", Stop.END) if form in EXPIRING else ("flagged", Stop.MASS_DELETION)
    assert (back_up().result, run(server, 50).stop) == expected
    assert bool(find_events(server.entries)) == (form in LASTING)


@pytest.mark.parametrize("flood", [LEASE, CERTIFICATE])
def test_a_flood_neither_hides_a_deletion_nor_moves_its_beginning(back_up, run, flood):  # noqa: F811
    back_up(many(SECRET))
    assert back_up(many(flood, 500)).result == "flagged"
    server = Server(BASE + many(SECRET))
    server.apply(*map(server.put, many(flood, 500)))
    server.apply(*map(delete, many(flood)))
    server.apply(*map(delete, many(SECRET)))
    assert run(server, 50).index == server.index - 1


@pytest.mark.parametrize(
    ("before", "after", "is_readable", "expected"),
    [
        (LEASE, None, False, "success"),
        (CERTIFICATE, CERTIFICATE, False, "success"),
        (CERTIFICATE, None, True, "success"),
        (SECRET, LEASE, False, "flagged"),
        (SECRET, CERTIFICATE, True, "flagged"),
    ],
)
def test_the_first_backup_after_an_upgrade(world, back_up, before, after, is_readable, expected):  # noqa: F811
    released = back_up(many(before)).snapshot
    del released["passport"]["lasting_keys"]
    (world.directory / "state/state.json").write_text(json.dumps({"format": 1, "last_good": released}))
    for store in world.stores.values():
        store.manifests[released["name"]] = released
        store.add(world.now + DAY / 2, flagged="it has 4 keys, down from 104")
        store.errors = {} if is_readable else {"reader": RefusedError("denied")}
    assert back_up(many(after) if after else ()).result == expected
    assert sum(store.changes().count("read") for store in world.stores.values()) == is_readable


@pytest.mark.parametrize(("lasting_keys", "expected"), [(4, "success"), (104, "flagged")])
def test_the_first_backup_after_a_recovery(world, back_up, monkeypatch, lasting_keys, expected):  # noqa: F811
    monkeypatch.setattr(restore_note, "NOTE_FILE", str(world.directory / "restored.json"))
    back_up()
    time = int(world.now.timestamp()) + 60
    restore_note.write_note(restore_note.RestoreNote(CLUSTER_ID, "a.snap", {"logical": 104}, [], time, lasting_keys))
    assert back_up().result == expected


@given(st.sets(st.sampled_from(EXPIRING + LASTING + LOOKALIKES)), st.integers(1, 9))
def test_the_count_does_not_depend_on_the_chunks(forms, size):
    keys = sorted(key.encode() for key in [*BASE, *(key for form in forms for key in many(form, 7))])
    lasting = LastingKeys()
    for start in range(0, len(keys), size):
        lasting.add_all(keys[start : start + size])
    assert lasting.count == len(BASE) + 7 * len(forms - set(EXPIRING))

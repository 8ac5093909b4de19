# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What changes between a list and its decision stays open. The storage is simulated, with a nonce for each write."""

import json
import secrets
from datetime import UTC, datetime
from hmac import digest
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion import history, job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.record import Decisions, Record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.rows import Period
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.changes import OpenState
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.mounts import Mount

MOUNTS = [Mount(f"auth/{name}/", name, name, {}) for name in ("approle", "ldap", "userpass")]
USER, CONFIG, ROLE = "auth/userpass/user/vic", "auth/ldap/config", "auth/approle/role/ci"
SECRET_ID = f"auth/approle/secret_id/{digest(b'k', b'ci', 'sha256').hex()}/mine"


def write(name, **fields):
    return {name: secrets.token_bytes(12) + json.dumps(fields).encode()}


def plant(accessor):
    role = write(ROLE, hmac_key="k", role_id="r")
    return {ROLE: bytes(12) + role[ROLE][12:]} | write(
        SECRET_ID, secret_id_accessor=accessor, creation_time="2026-11-23T12:30:00Z"
    )


def open_state(entries, mounts=MOUNTS):
    storage = SimpleNamespace(
        iter_below=lambda prefix: iter(sorted(one for one in entries.items() if one[0].startswith(prefix))),
        decrypt=lambda _name, ciphertext: ciphertext[12:],
    )
    return OpenState(storage, "", mounts)


@pytest.fixture
def review(monkeypatch):
    """Return a function that returns the open rows. Its calls share one record."""
    monkeypatch.setattr(history, "list_kv_mounts", lambda *_: [])
    record, period = Record(), Period.parse("2026-11-23T12:00Z..2026-11-23T13:00Z")
    snapshot = SimpleNamespace(replay=True, moment=datetime.now(UTC))

    def run(before, end, now, *patterns, mounts=MOUNTS):
        states = history.States(open_state(before, mounts), open_state(end), open_state(now))
        decisions, changes = Decisions(record, patterns, "seen"), history.History(states, "", has_keys=False)
        rows = job._list_rows(SimpleNamespace(period=period), changes, snapshot, snapshot, record, decisions)
        decisions.record()
        return [row for row in rows if "auth/" in row.path]

    return run


def passwords(name, field):
    return [write(name, **{field: value}) for value in ("old", "evil", "evil2", "evil3")]


@pytest.mark.parametrize(
    ("states", "mounts"),
    [
        (passwords(USER, "PasswordHash"), MOUNTS),
        (passwords(CONFIG, "bindpass"), MOUNTS),
        ([{}, *passwords(USER, "PasswordHash")[1:]], MOUNTS),
        ([{}, *passwords(USER, "PasswordHash")[1:]], MOUNTS[:2]),
        ([{}, *passwords(CONFIG, "bindpass")[1:]], MOUNTS),
        ([{}, *passwords(ROLE, "role_id")[1:]], MOUNTS),
        ([write(USER, PasswordHash="old"), {}, *passwords(USER, "PasswordHash")[2:]], MOUNTS),
        ([write(USER, a=a, b=b) for a, b in ((1, 1), (2, 1), (1, 2), (1, 3))], MOUNTS),
        ([{ROLE: plant("")[ROLE]}, *map(plant, "abc")], MOUNTS),
        ([plant("a"), plant("a"), plant("b"), plant("c")], MOUNTS),
    ],
)
def test_a_change_after_the_list_or_after_the_decision_is_open(review, states, mounts):
    before, end, *later = states
    review(before, end, end, mounts=mounts)
    for now in later:
        assert review(before, end, now, "*", mounts=mounts)
        assert review(before, end, now, "*", mounts=mounts) == []
        assert review(before, end, now, mounts=mounts) == []


def test_a_secret_id_that_replaces_an_old_one_in_the_period_has_the_command_for_its_newest_accessor(review):
    (row,) = review(plant("a"), plant("b"), plant("c"))
    assert row.commands[0].endswith("secret_id_accessor=c")


@pytest.mark.parametrize("end", [{}, write(USER, PasswordHash="evil", ttl=1)])
def test_what_is_put_back_has_no_row(review, end):
    assert review(write(USER, PasswordHash="old"), end, write(USER, PasswordHash="old")) == []


def test_the_state_of_a_row_allows_no_guessing(review):
    first, second = (review({}, state, state)[0].state for state in (write(CONFIG, bindpass="Sesame") for _n in "ab"))
    assert first != second
    assert "Sesame" not in first

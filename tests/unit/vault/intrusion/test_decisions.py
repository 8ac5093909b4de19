# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The period and the decisions that an operator types."""

import json
import shutil
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    FileError,
    NewerFormatError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.record import Decisions, Record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.rows import (
    Part,
    Period,
    Row,
    group_rows,
)

SECRET = Row(Part.SECRETS, "secret/db", "unchanged", fields=("password", "username"))
TOKEN = Row(Part.ACCESS, "auth/approle/login", "token of ci", ("revoke a",), state="a")
PLANTED = TOKEN._replace(text="token of door", commands=("revoke b",), state="b")
RELEASED = Path(__file__).parents[3] / "released/96546a34/intrusion/record.json"
"""The classes Record and Decisions of that commit wrote it, for invented rows. Its operator was replaced."""


def test_a_period_has_zones_and_begins_before_its_end():
    assert (
        str(Period.parse("2026-11-23T12:00Z..2026-11-23 14:00+01:00")) == "2026-11-23T12:00:00Z..2026-11-23T13:00:00Z"
    )
    for text in ("2026-11-23T12:00Z", "2026-11-23T12:00..2026-11-23T13:00", "2026-11-23T13:00Z..2026-11-23T12:00Z"):
        with pytest.raises(ConfigError, match="time zone"):
            Period.parse(text)


def run(directory, rows, *patterns):
    """Return the open rows and the notes of one run."""
    record = Record.load(directory)
    decisions = Decisions(record, patterns, "known")
    remaining = group_rows(filter(None, map(decisions.apply, rows)))
    notes = [note.text for note in decisions.record()]
    record.save(directory)
    return remaining, notes


@pytest.mark.parametrize(
    ("pattern", "remaining"),
    [
        ("#user*", [SECRET._replace(fields=("password",)), TOKEN]),
        (f"{SECRET.name}#username", [SECRET._replace(fields=("password",)), TOKEN]),
        ("kv1/#username", [SECRET, TOKEN]),
        ("secret/", [TOKEN]),
        ("#*", [TOKEN]),
        (TOKEN.path, [SECRET]),
        (TOKEN.name, [SECRET]),
        ("row-*", [SECRET, TOKEN]),
    ],
)
def test_a_stored_decision_closes_only_what_it_names(tmp_path, pattern, remaining):
    run(tmp_path, [SECRET, TOKEN])
    assert run(tmp_path, [SECRET, TOKEN], pattern)[0] == remaining
    assert run(tmp_path, [SECRET, TOKEN]) == (remaining, [])


@pytest.mark.parametrize("other", [PLANTED, TOKEN._replace(policies=("root",)), SECRET._replace(path=TOKEN.path)])
def test_the_path_of_two_rows_closes_neither(tmp_path, other):
    run(tmp_path, [TOKEN, other])
    with pytest.raises(ConfigError, match=f"{TOKEN.name}.*{other.name}"):
        run(tmp_path, [TOKEN, other], TOKEN.path)
    assert run(tmp_path, [TOKEN, other], TOKEN.name)[0] == [other]
    with pytest.raises(ConfigError):
        run(tmp_path, [TOKEN, other], TOKEN.path)


@pytest.mark.parametrize("pattern", ["*", "auth/", TOKEN.name])
@pytest.mark.parametrize("new", [PLANTED, PLANTED._replace(text=TOKEN.text), SECRET._replace(path=TOKEN.path)])
def test_a_decision_leaves_open_what_the_operator_has_not_seen(tmp_path, pattern, new):
    run(tmp_path, [TOKEN])
    assert run(tmp_path, [TOKEN, new], pattern)[0] == [new]
    assert run(tmp_path, [TOKEN, new])[0] == [new]


def test_a_pattern_that_closes_nothing_has_a_note_and_is_not_recorded(tmp_path):
    remaining, (unseen, unknown) = run(tmp_path, [TOKEN], "*", "typo")
    assert (remaining, unseen.split()[0], unknown.split()[0]) == ([TOKEN], "*", "typo")
    assert Record.load(tmp_path).decisions == []


def test_a_released_record_stays_whole_and_closes_only_what_it_spells_out(tmp_path):
    shutil.copy(RELEASED, tmp_path)
    public = SECRET._replace(path="secret/public/a")
    later = Row(Part.INVISIBLE, "later/ca/cert", "certificate", state="a")
    rows = [TOKEN, PLANTED, SECRET, public, later, Row(Part.INVISIBLE, "way-in", "Revoke it.")]
    remaining, (note,) = run(tmp_path, rows)
    assert remaining == [TOKEN, PLANTED, SECRET._replace(fields=("password",)), public, later]
    assert TOKEN.path in note
    old, new = (json.loads(path.read_text()) for path in (RELEASED, tmp_path / "record.json"))
    assert new == {**old, "format": 2, "listed": new["listed"]}


@pytest.mark.parametrize(
    ("decision", "cause"),
    [
        ({"list": "access", "reason": "r"}, "pattern"),
        ({"pattern": None, "list": "access", "reason": "r"}, "pattern"),
        ({"pattern": "", "list": "access", "reason": "r"}, "pattern"),
        ({"pattern": 1, "list": "access", "reason": "r"}, "pattern"),
        ({"pattern": "a", "list": None, "reason": "r"}, "list"),
        ({"pattern": "a", "reason": "r"}, "closed"),
        ({"pattern": "a", "reason": "r", "closed": [[]]}, "closed"),
        ({"pattern": "a", "closed": ["a"]}, "reason"),
        ("a", ""),
        (None, ""),
    ],
)
def test_a_malformed_decision_is_refused_with_its_cause(tmp_path, decision, cause):
    (tmp_path / "record.json").write_text(json.dumps({"decisions": [decision]}))
    with pytest.raises(FileError, match=rf"record.json.*decisions\[0\].?{cause}"):
        Record.load(tmp_path)


@pytest.mark.parametrize(("pattern", "reason", "cause"), [("*", " ", "vault_diff_reason"), ("#", "known", "no field")])
def test_a_decision_needs_a_reason_and_its_field(pattern, reason, cause):
    with pytest.raises(ConfigError, match=cause):
        Decisions(Record(), [pattern], reason)


def test_a_newer_record_is_not_taken_for_an_empty_one(tmp_path):
    (tmp_path / "record.json").write_text('{"format": 3}')
    with pytest.raises(NewerFormatError):
        Record.load(tmp_path)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The period and the decisions that an operator types."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, NewerFormatError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.record import Decisions, Record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.rows import Part, Period, Row

SECRET = Row(Part.SECRETS, "secret/db", "unchanged", fields=("password", "username"))
TOKEN = Row(Part.ACCESS, "auth/token/create", "token")


def test_a_period_has_zones_and_begins_before_its_end():
    assert (
        str(Period.parse("2026-11-23T12:00Z..2026-11-23 14:00+01:00")) == "2026-11-23T12:00:00Z..2026-11-23T13:00:00Z"
    )
    for text in ("2026-11-23T12:00Z", "2026-11-23T12:00..2026-11-23T13:00", "2026-11-23T13:00Z..2026-11-23T12:00Z"):
        with pytest.raises(ConfigError, match="time zone"):
            Period.parse(text)


@pytest.mark.parametrize(
    ("pattern", "fields", "has_token"),
    [
        ("#user*", ("password",), True),
        ("kv1/#username", SECRET.fields, True),
        ("secret/", None, True),
        ("#*", None, True),
        ("auth/token/create", SECRET.fields, False),
    ],
)
def test_a_stored_decision_closes_only_what_it_names(tmp_path, pattern, fields, has_token):
    record = Record()
    decisions = Decisions(record, [pattern], "known")
    first = list(map(decisions.apply, (SECRET, TOKEN)))
    decisions.record()
    record.save(tmp_path)
    secret, token = map(Decisions(Record.load(tmp_path)).apply, (SECRET, TOKEN))
    assert (secret and secret.fields, bool(token)) == (fields, has_token)
    assert [secret, token] == first


def test_a_decision_on_access_hides_no_later_secret_of_that_path():
    record = Record()
    decisions = Decisions(record, [SECRET.path, "typo"], "known")
    assert decisions.apply(TOKEN._replace(path=SECRET.path)) is None
    assert decisions.record() == ["typo"]
    assert Decisions(record).apply(SECRET) == SECRET


def test_a_decision_needs_a_reason():
    with pytest.raises(ConfigError, match="vault_diff_reason"):
        Decisions(Record(), ["*"], " ")


def test_a_newer_record_is_not_taken_for_an_empty_one(tmp_path):
    (tmp_path / "record.json").write_text('{"format": 2}')
    with pytest.raises(NewerFormatError):
        Record.load(tmp_path)

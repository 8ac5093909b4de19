# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stolen value is found in the forms in which a team keeps it."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.values import Values

FORMS = [
    "s3cr/et",
    "s3cr/et\n",
    {"a": {"b": ["s3cr/et"]}},
    "postgres://app:s3cr%2Fet@db/app?sslmode=require",
    "host=db password=s3cr/et",
    '{"host": "db", "password": "s3cr/et"}',
]


@pytest.mark.parametrize("stolen", FORMS, ids=repr)
def test_each_form_of_a_stolen_value_is_open_and_a_new_value_is_not(stolen):
    values = Values(has_keys=False)
    values.add_secret("", {"old": stolen}, is_old=True)
    for number, form in enumerate(FORMS):
        values.add_secret(f"kv/{number}", {"value": form}, is_old=False)
    values.add_secret("kv/new", {"value": "postgres://app:other@db/app"}, is_old=False)
    assert [row.path for row in values.iter_rows()] == [f"kv/{number}" for number in range(len(FORMS))]

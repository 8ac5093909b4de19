# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of the active site."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites


def test_an_update_keeps_the_other_fields_and_the_agent_can_read_the_file(tmp_path):
    path = tmp_path / "custodes" / "site.json"

    assert sites.write_site({"site": "b", "service": "secrets"}, str(path))
    assert sites.write_site({"active": "b", "generation": 1}, str(path))
    assert not sites.write_site({"active": "b"}, str(path))
    assert sites.read_site(str(path)) == {
        "format": 1,
        "site": "b",
        "service": "secrets",
        "active": "b",
        "generation": 1,
        "complete": True,
        "outdated": [],
        "blocked": [],
    }
    assert path.stat().st_mode & 0o777 == 0o644


@pytest.mark.parametrize("change", [{"format": 2}, {"active": "c"}, {"generation": "1"}, {"outdated": None}])
def test_an_unusable_record_is_not_taken_for_the_initial_one(tmp_path, change):
    path = tmp_path / "site.json"
    path.write_text(json.dumps({**sites.INITIAL, "site": "a", **change}))

    with pytest.raises(FileError, match=r"site\.json"):
        sites.read_site(str(path))


def test_the_highest_generation_counts():
    newest = {**sites.INITIAL, "active": "b", "generation": 2}

    assert sites.choose_newest([None, {**newest, "site": "b"}, sites.INITIAL]) == newest
    assert sites.choose_newest([None])["active"] == "a"

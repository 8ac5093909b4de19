# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List with a simulated pagination limit. tests/integration/test_vault_listing.py uses the real servers."""

from __future__ import annotations

import re
from hashlib import sha256
from pathlib import Path
from urllib.parse import parse_qsl

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultPermissionError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import listing

SECRET_IDS = "team/auth/approle/role/app/secret-id"


def simulate(keys, page_size, position=str):
    def read(_path, text):
        query = dict(parse_qsl(text))
        if int(query["limit"]) > page_size:
            raise VaultPermissionError("permission denied")
        return {
            "keys": [key for key in sorted(keys, key=position) if position(key) > query.get("after", "")][:page_size]
        }

    return read


@pytest.mark.parametrize("page_size", [1, 2, 3, 50])
@pytest.mark.parametrize("count", [0, 1, 2, 3, 7, 51])
def test_finds_every_secret_id_although_its_accessor_is_not_its_position(page_size, count):
    keys = {f"{number:x}-accessor" for number in range(count)}
    read = simulate(keys, page_size, lambda key: sha256(key.encode()).hexdigest())
    assert set(listing.list_entries(read, SECRET_IDS)) == keys


def test_a_directory_with_the_name_of_a_role_is_listed_by_name():
    keys = ["1", "a", "x", "y", "z"]
    assert list(listing.list_entries(simulate(keys, 2), f"kv/metadata/{SECRET_IDS}")) == keys


def test_no_other_code_sends_a_list_request():
    plugins = Path(listing.__file__).parents[2]
    request = re.compile(r"""["']LIST["']|\blist(=|["']: )["']?[Tt]rue|hvac\.[\w.]*\blist""")
    senders = {path.name for path in plugins.rglob("*.py") if request.search(path.read_text())}
    # The client only names the methods that are safe to repeat.
    assert senders == {"listing.py", "client.py"}
    assert len(request.findall((plugins / "module_utils/vault_api/client.py").read_text())) == 1

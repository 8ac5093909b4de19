# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a comparison does not take what it has not seen for the same."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import content
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.content import ROLES, Content, compare
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection


@pytest.mark.parametrize(("after", "different"), [({"ttl": b"1", "added": b"2"}, []), ({}, ["role"])])
def test_an_object_without_a_common_field_is_different(after, different):
    old, new = (Content(items={(ROLES, "role"): fields}) for fields in ({"ttl": b"1", "dropped": b"3"}, after))
    assert [path for tally in compare(old, new) for path in tally.different] == different


def test_a_failed_listing_does_not_mean_that_there_is_no_namespace(monkeypatch):
    def fail(*_arguments):
        raise VaultApiError("internal error", 500)

    monkeypatch.setattr(content.Cluster, "list_keys", fail)
    with pytest.raises(VaultApiError):
        list(content.iter_namespaces(VaultClient(Connection("http://127.0.0.1:1"))))

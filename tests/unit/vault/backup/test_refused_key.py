# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup whose key is refused says how to enter a new one. The store is simulated."""

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    RefusedError,
    S3Error,
    S3RefusedError,
    StoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.credentials import explain_to_agent
from lab.stores import open_store
from unit.vault.backup.test_job import world  # noqa: F401 - fixture


@pytest.mark.parametrize("method", ["list_snapshots", "writer"])
@pytest.mark.parametrize(
    ("error", "needs_key"),
    [
        (S3Error("Failed.", "InvalidAccessKeyId", 403), True),
        (S3Error("Failed.", "ExpiredToken", 400), True),
        (RefusedError("Failed."), True),
        (S3RefusedError("Failed.", "AccessDenied", 403), False),
        (S3Error("Failed.", "RequestTimeTooSkewed", 403), False),
        (StoreError("Failed."), False),
    ],
)
def test_only_a_refused_key_is_to_be_replaced(world, method, error, needs_key):  # noqa: F811
    world.store("a").errors[method] = error
    report = str(world.run(destinations=[{"type": "filesystem", "path": "a"}]).to_dict())
    assert "Failed." in report
    assert ("-e vault_store_credentials=ask" in report) == needs_key


def test_a_directory_has_no_key(tmp_path, monkeypatch):
    def refuse(*_arguments, **_options):
        raise PermissionError(13, "Permission denied")

    store = open_store(str(tmp_path))
    with monkeypatch.context() as patch:
        patch.setattr(os, "scandir", refuse)
        with pytest.raises(RefusedError) as caught:
            store.list_snapshots()
    assert explain_to_agent(caught.value) == str(caught.value)

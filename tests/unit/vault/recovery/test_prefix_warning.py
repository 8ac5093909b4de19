# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery names the variable of a store whose prefix has a stray character."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import preflight_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from unit.closed_port import CLOSED


def test_empty_store_is_reported_with_its_prefix_and_its_variable(start, monkeypatch, capsys):
    monkeypatch.setattr(S3Store, "list_sizes", lambda *_arguments, **_options: {})
    monkeypatch.setattr(S3Store, "open_earlier", lambda *_arguments: [])
    store = {"type": "s3", "bucket": "b", "region": "eu-west-1", "access_key": "dummy", "secret_key": "dummy-secret"}
    store["endpoint_url"] = f"http://{CLOSED}"
    context = start(snapshot="latest", store={**store, "prefix": "a"}, other_stores=[{**store, "prefix": "b "}])
    with pytest.raises(SnapshotError, match=r"there is no snapshot.*The prefix 'b ' .* has a space"):
        preflight_steps.choose(context)
    assert "The prefix 'b ' in vault_recovery_other_stores has a space" in capsys.readouterr().out

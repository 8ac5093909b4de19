# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a name cannot select another object in a URL. Vault's paths have an integration test."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    KubernetesError,
    StoreError,
    VaultApiError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import retention
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubernetes_api import build_path
from lab.stores import open_store
from unit.vault_api.fake import FakeVault, errors


@pytest.mark.parametrize("name", [".", ".."])
def test_kubernetes_dot_name_is_refused(name):
    with pytest.raises(KubernetesError):
        build_path("namespaces", name, "configmaps", "a")


@pytest.mark.parametrize("bucket", ["vault#old", "vault?a", "v%61ult"])
def test_gcs_bucket_with_url_characters_is_refused(bucket):
    with pytest.raises(StoreError, match="name"):
        open_store({"type": "gcs", "bucket": bucket})


def test_backing_index_is_encoded():
    api = Mock(return_value={"indices": {"a%41": {"policy": "p"}}})
    retention.verify(api, "elasticsearch", "a%41", "p")
    api.assert_called_once_with("GET", "/a%2541/_ilm/explain")


def test_control_character_in_a_vault_path_does_not_reach_the_message():
    vault = FakeVault().on("GET", "kv/a%1B", errors("invalid"), 400)
    with pytest.raises(VaultApiError, match="kv/a%1B"):
        vault.client().request("GET", "kv/a\x1b")

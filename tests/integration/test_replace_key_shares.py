# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The test of the key shares in replace_vault_node, against a real leader."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.replace.key_shares import (
    read_challenge,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.key_check import decrypt_with_shares
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_peers
from lab.backup import rekey


@pytest.mark.both_products
def test_only_the_shares_of_the_last_rekey_fit_and_no_peer_is_added(lab):
    cluster = lab.cluster("challenged", nodes=1, awskms=False)
    cluster.initialize()
    connection = Connection.from_options({"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file)})

    def fit(shares):
        return bool(decrypt_with_shares(shares[:2], read_challenge(VaultClient(connection))))

    assert fit(cluster.keys)
    rekeyed = rekey(cluster.client(), cluster.keys, cluster.server.product == "OpenBao")
    assert fit(rekeyed)
    assert not fit(cluster.keys)
    assert len(read_peers(VaultClient(connection, cluster.root_token))) == 1
    cluster.stop()

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the choice among a kit's logins, with a simulated Vault."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultAuthError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.history import LoginHistory
from unit.vault_api.fake import errors


def test_repeated_attempts_never_lock_a_role_and_still_reach_another_one(vault):
    logins = [{"auth_method": "approle", "role_id": "new", "secret_id": f"secret-{number}"} for number in range(6)]
    history = LoginHistory(logins[-1], [{**logins[0], "role_id": "old"}, *logins[:-1]])
    vault.on("POST", "auth/approle/login", errors("invalid role or secret ID"), 400)
    for _attempt in range(2):
        with pytest.raises(VaultAuthError, match="vault_protect_previous_auth"):
            history.authenticate(vault.client(), {})
    sent = [(one.json["role_id"], one.json["secret_id"][-1]) for one in vault.sent("POST", "auth/approle/login")]
    assert sent == [("new", "5"), ("new", "4"), ("new", "3"), ("new", "2"), ("old", "0"), ("old", "0")]

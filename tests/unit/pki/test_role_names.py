# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a name is refused only if the role leaves no doubt."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.role_names import refuses_name


@pytest.mark.parametrize(
    ("options", "name"),
    [
        ({}, "a.VAULT.test"),
        ({}, "user@vault.test"),
        ({"cn_validations": ["disabled"]}, "any text"),
        ({"allow_token_displayname": True}, "token"),
        ({"allowed_domains_template": True, "allowed_domains": ["{{identity.entity.name}}"]}, "a.example.com"),
    ],
)
def test_name_that_vault_may_accept_is_not_refused(options, name):
    role = {"allowed_domains": ["vault.test"], "allow_subdomains": True}
    assert refuses_name(role, "probe.example.com")
    assert not refuses_name(role | options, name)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which roles a CA's name constraints rule out. test_pki_health.py compares the simple cases with OpenSSL."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.chains import Chain
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.defects import Defect
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.roles import find_role_problem


def ca(*permitted, excluded=()):
    return SimpleNamespace(common_name="ca", permitted_domains=permitted, excluded_domains=excluded, purposes=())


def role(option, *domains):
    return {option: True, "allowed_domains": domains}


@pytest.mark.parametrize(
    ("options", "path", "is_ruled_out"),
    [
        (role("allow_subdomains", "a.test"), [ca("b.test")], True),
        (role("allow_subdomains", "a.test", "B.test"), [ca("b.test")], False),
        (role("allow_subdomains", "aa.test"), [ca("a.test")], True),
        (role("allow_subdomains", "a.test"), [ca(".a.test")], False),
        (role("allow_bare_domains", "a.test"), [ca(".a.test")], True),
        (role("allow_subdomains", "a.test"), [ca(excluded=("x.a.test",))], False),
        (role("allow_glob_domains", "web-*"), [ca("a.test")], False),
        (role("allow_glob_domains", "web-*.b.test"), [ca("a.test")], True),
        (role("allow_any_name"), [ca("a.test")], False),
        (role("allow_any_name"), [ca(excluded=("a.test",))], False),
        (role("allow_any_name"), [ca("a.test"), ca("b.test")], True),
        (role("allowed_domains_template", "{{identity.entity.name}}"), [ca("a.test")], False),
        (role("allow_ip_sans"), [ca("a.test")], False),
    ],
)
def test_a_role_fails_only_if_none_of_its_names_is_permitted(options, path, is_ruled_out):
    problem = find_role_problem(options, [Chain(tuple(path), None)], 0)
    assert (problem and problem.defect) == (Defect.ROLE_NAMES if is_ruled_out else None)


def test_one_chain_that_permits_the_role_is_enough():
    chains = [Chain((ca("b.test"),), None), Chain((ca("a.test"),), None)]
    assert find_role_problem(role("allow_subdomains", "a.test"), chains, 0) is None
    assert find_role_problem(role("allow_subdomains", "c.test"), chains, 0)

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The spellings of vault_kubernetes."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.selection import select_pods
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.pods import pod_route

KIT = {"namespace": "old", "statefulset": "bao", "context": "prod"}


@pytest.mark.parametrize(
    ("long", "short", "expected"),
    [
        ({}, "", {}),
        ({}, "new", {"namespace": "new", "statefulset": "vault"}),
        (KIT, None, KIT),
        (KIT, "new", {**KIT, "namespace": "new"}),
        (KIT, "new/other", {"namespace": "new", "statefulset": "other", "context": "prod"}),
    ],
)
def test_the_short_form_replaces_only_what_it_names(long, short, expected):
    assert select_pods(long, short) == expected


@pytest.mark.parametrize("short", ["a/b/c", "a/", "/b", "a:b", "A/b", True, ["a"], {"ns": "a"}, {"context": "a"}])
def test_a_bad_spelling_names_the_variable(short):
    with pytest.raises(ConfigError, match="vault_kubernetes"):
        select_pods({}, short)


def test_the_variable_of_the_recovery_does_not_redirect_an_explicit_address():
    assert pod_route({"url": "https://vault.example.com"}, KIT, "") == {}

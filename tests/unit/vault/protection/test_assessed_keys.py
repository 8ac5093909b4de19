# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""assess_vault reads the stores with the keys that a lost cluster leaves. The cluster's answer is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import assessment_input
from unit.vault.protection.estate import Estate, PlainCipher
from unit.vault.protection.test_exposure import READERS, TWO


@pytest.fixture
def find(tmp_path, monkeypatch):
    """Return a function that protects two stores, and finds their secret keys and the doubts of an assessment."""
    estate = Estate(tmp_path, monkeypatch)
    monkeypatch.setattr(assessment_input, "read_cluster_id", lambda _options: "1")
    monkeypatch.setattr(assessment_input, "VaultCipher", lambda *_arguments: PlainCipher())
    monkeypatch.setattr(assessment_input.run_state, "report", lambda _note: None)

    def find(kit_keys, settings, *, answer=None, groups=("a",)):
        monkeypatch.setattr(assessment_input, "ask", lambda *_arguments: answer)
        estate.protect(TWO | {"vault_kit_store_credentials": kit_keys})
        inspected = {"__assess_agent": {"host": {**estate.facts["a"], "files": {}}}}
        variables = {"groups": {"vault": groups}, "hostvars": {"a": inspected, "localhost": {}}}
        finder = assessment_input.Finder({"vault_kit_directory": str(estate.kit_path), **settings}, None, variables)
        found = finder.find_backup({}, None)
        unread = assessment_input.list_unread(found.stores, variables, found.untested)
        return [store["secret_key"] for store in found.stores], {one.store for one in unread}

    return find


SOURCES = pytest.mark.parametrize("source", [{}, TWO], ids=["stores of the agents", "vault_store"])


@SOURCES
@pytest.mark.parametrize(("settings", "answer"), [({"vault_kit_password": "password"}, None), ({}, "password")])
def test_the_password_gives_the_assessment_the_keys_of_the_kit(find, source, settings, answer):
    assert find(READERS, source | settings, answer=answer) == (["one-reads", "two-reads"], set())


@SOURCES
def test_without_the_password_only_a_store_with_the_same_key_counts(find, source):
    assert find(READERS[:1], source) == (["one-writes", "two-writes"], {"s3://one", "s3://one/escrow"})


def test_the_key_of_the_operator_does_not_count_for_that_of_the_kit(find):
    settings = {"vault_store_credentials": {"access_key": "own", "secret_key": "own-secret"}}
    assert find(READERS[:1], settings, groups=()) == (["own-secret"] * 2, {"s3://one", "s3://one/escrow"})

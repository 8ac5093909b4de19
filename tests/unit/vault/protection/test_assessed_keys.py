# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""assess_vault reads the stores with the keys that a lost cluster leaves. The cluster's answer is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import discovery
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import assessment_input
from unit.vault.protection.estate import Estate, PlainCipher
from unit.vault.protection.test_exposure import READERS, TWO


@pytest.mark.parametrize("has_variable", [False, True], ids=["stores of the agents", "vault_store"])
@pytest.mark.parametrize(("password", "key"), [("password", "reads"), ("", "writes")])
def test_the_password_gives_the_assessment_the_keys_of_the_kit(tmp_path, monkeypatch, has_variable, password, key):
    estate, notes = Estate(tmp_path, monkeypatch), []
    estate.protect(TWO | {"vault_kit_store_credentials": READERS})
    monkeypatch.setattr(discovery, "read_cluster_id", lambda _options: "1")
    monkeypatch.setattr(assessment_input, "VaultCipher", lambda *_arguments: PlainCipher())
    monkeypatch.setattr(assessment_input.run_state, "report", notes.append)
    settings = {
        "vault_kit_directory": str(estate.kit_path),
        "vault_kit_password": password,
        **(TWO if has_variable else {}),
    }
    facts = {**estate.facts["a"], "files": {}}
    variables = {"groups": {"vault": ["a"]}, "hostvars": {"a": {"__assess_agent": {"host": facts}}}}
    found = assessment_input.Finder(settings, None, variables).find_backup({}, None)
    assert [store["secret_key"] for store in found.stores] == [f"one-{key}", f"two-{key}"]
    assert ["has not tested those of the kit" in note.text for note in notes] == [True] * (not password)

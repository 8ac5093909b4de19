# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that the preflight compares the audit stanzas of the nodes."""

import json
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore import upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.requirements import (
    find_missing_stanzas,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration

MAIN, SECOND = 'audit "file" "main"', 'audit "file" "second"'


@pytest.mark.parametrize(
    "text",
    [
        'ui = true\naudit "file" "main/" { options { a = 1 } }\naudit "file" "second" {}\n# audit "file" "x" {}',
        json.dumps({"audit": [{"file": {"main": {}}}, {"file": {"second/": {}}}]}),
        json.dumps({"audit": {"file": {"main": {}, "second": {}}}}),
    ],
)
def test_reads_the_stanzas_of_hcl_and_json(text):
    assert list(Configuration.parse(text).audit_devices) == [MAIN, SECOND]


@pytest.mark.parametrize(
    ("others", "expected", "hosts"),
    [
        ([MAIN], [MAIN], []),
        ([], [MAIN], ["n2"]),
        ([], None, ["n2"]),
        ([], [], []),
        (None, [MAIN], []),
        ([MAIN, SECOND], [MAIN], []),
    ],
)
def test_names_the_nodes_that_lack_a_stanza(others, expected, hosts):
    checks = [{"item": "n1", "audit_stanzas": [MAIN]}, {"item": "n2", "audit_stanzas": others}]
    assert [sentence.split()[0] for sentence in find_missing_stanzas(checks, expected)] == hosts


@pytest.mark.parametrize(
    ("manifest", "declared", "problem"),
    [
        ({"audit_stanzas": [MAIN, SECOND]}, [MAIN], 'lacks these stanzas of the source cluster: audit "file" "second"'),
        ({}, [], "has 0 audit stanzas, but the snapshot has 1"),
        ({}, [MAIN], ""),
        ({"audit_stanzas": []}, [], ""),
        ({"audit_stanzas": [MAIN]}, None, ""),
        ({"product": "Vault"}, [], ""),
    ],
)
def test_an_upload_is_refused_if_openbao_would_remove_an_audit_device(monkeypatch, manifest, declared, problem):
    monkeypatch.setattr(upload, "read_health", Mock(return_value=Mock(product="OpenBao", version="2.7.2")))
    monkeypatch.setattr(upload, "read_manifest", lambda _path: manifest)
    monkeypatch.setattr(upload, "verify", lambda _path: Mock(key_counts={"audit": 1}))
    monkeypatch.setattr(upload, "read_declared_devices", lambda _node: declared)
    with pytest.raises(VaultConfigError, match=problem) if problem else nullcontext():
        upload.check_audit_stanzas([Mock()], Path("a.snap"))

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that the preflight compares the audit stanzas of the nodes."""

import json

import pytest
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

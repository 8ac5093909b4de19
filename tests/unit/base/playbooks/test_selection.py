# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which selections of hosts and tags a playbook refuses."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.selection import (
    Needs,
    Selection,
    find_refusal,
)

GROUPS = {"vault": ["a", "b"]}
CONTROLLER, NODE, CLUSTER = Needs(["localhost"]), Needs(["vault"]), Needs(["localhost"], ["vault"])
RECOVERY = Needs(["localhost"], needs_nodes=True)
MISREAD = {"hosts": ["localhost"], "knows_nodes": False, "inventory_problems": ["It has a BOM."]}


def limit(text):
    return {"limit": text, "hosts": text.split(",")}


@pytest.mark.parametrize(
    ("needs", "selected", "named"),
    [
        (CLUSTER, {}, ""),
        (NODE, limit("a"), ""),
        (Needs(["vault,localhost"]), limit("localhost"), ""),
        (NODE, limit("localhost"), "a host in vault"),
        (Needs(["typo"]), {}, "with -i"),
        (CONTROLLER, limit("a"), "--limit a:localhost,"),
        (CONTROLLER, limit("a,b"), "--limit a,b,localhost,"),
        (Needs(["localhost", "localhost"]), limit("a*"), "--limit 'a*:localhost',"),
        (CLUSTER, limit("a,localhost"), "(missing: b)"),
        (CLUSTER, limit("a"), "localhost and every host in vault"),
        (CONTROLLER, {"tags": ["restore"]}, "--tags"),
        (CONTROLLER, {"tags": ["all", "restore"]}, ""),
        (Needs(["vault"], allow_tags=True), {"tags": ["restore"]}, ""),
        (NODE, MISREAD, "BOM"),
        (RECOVERY, MISREAD, "BOM"),
        (CONTROLLER, MISREAD, ""),
        (RECOVERY, {**MISREAD, "knows_nodes": True}, ""),
        (RECOVERY, {**MISREAD, "inventory_problems": []}, ""),
    ],
)
def test_refusal(needs, selected, named):
    selected = {"hosts": ["a", "b", "localhost"], **selected}
    refusal = find_refusal(needs, Selection(match=lambda pattern: GROUPS.get(pattern, []), **selected))
    assert bool(refusal) == bool(named)
    assert named in refusal

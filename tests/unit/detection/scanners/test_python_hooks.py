# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files that Python runs at each start, also after an upgrade of the agent."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import added_places, baseline
from unit.detection.tree import Tree

SITE = "/usr/lib/python3/dist-packages"


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path)
    tree.directory(SITE)
    return tree


def compare(tree, old, notes):
    inventory, reader = tree.scan_all(), tree.reader()
    completed = added_places.complete(old, inventory, reader, notes)
    return [(one.rule, one.subject) for one in baseline.compare(completed, inventory, reader)]


@pytest.mark.parametrize(
    "path",
    [
        f"{SITE}/a.pth",
        f"{SITE}/sitecustomize/__init__.py",
        "/usr/lib64/python3.9/site-packages/usercustomize.pyc",
        "/usr/local/lib/python3.11/dist-packages/.a.pth",
        "/usr/local/lib64/python3.13t/site-packages/sitecustomize.abi3.so",
        "/usr/lib/python3.11/usercustomize.py",
        "/usr/lib/python311.zip",
        "/etc/python3.11/sitecustomize.py",
    ],
)
def test_new_hook_is_reported_but_no_other_module(tree, path):
    old = baseline.Baseline(tree.scan_all().items, "host", "")
    for file in (path, f"{SITE}/six.py", f"{SITE}/__pycache__/sitecustomize.cpython-311.pyc"):
        tree.file(file, "import os")
    assert compare(tree, old, {}) == [("persistence.hook", path)]


@pytest.mark.parametrize(("written", "severities"), [(1, ["low"]), (2**40, [])])
def test_earlier_baseline_adopts_the_existing_hooks_once(tree, written, severities):
    items = {path: item for path, item in tree.scan_all().items.items() if "python" not in path}
    old, notes = baseline.Baseline(items, "host", "", written), {"boot_hooks": {}}
    tree.file(f"{SITE}/a.pth", "a")
    assert compare(tree, old, notes) == []
    assert [one.severity for one in added_places.describe("baseline", notes)] == severities
    tree.file(f"{SITE}/b.pth", "b")
    assert compare(tree, old, notes) == [("persistence.hook", f"{SITE}/b.pth")]

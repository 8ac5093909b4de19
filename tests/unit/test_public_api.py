# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that each change of the public API since the last release is in the changelog."""

from __future__ import annotations

import json

import pytest
from tools.checkout import read_galaxy
from tools.public_api import RELEASED, compare, find_lowest_version, list_unannounced, read_api, read_fragments

OLD = {"module/a": "", "module/a/option/url": "type=str"}


@pytest.mark.slow
def test_changes_since_the_last_release_are_announced() -> None:
    released = json.loads(RELEASED.read_text())
    assert released["version"] == read_galaxy()["version"], "run `make release`"
    messages = list_unannounced(released["api"], read_api(), read_fragments())
    assert not messages, "\n".join(messages)


@pytest.mark.parametrize(
    ("new", "name", "section", "wrong_section", "version"),
    [
        ({}, "a", "removed_features", "minor_changes", (2, 0, 0)),
        ({"module/a": ""}, "url", "removed_features", "deprecated_features", (2, 0, 0)),
        (OLD | {"module/a/option/url": "type=list"}, "url", "breaking_changes", "minor_changes", (2, 0, 0)),
        (OLD | {"module/a/option/key": "required=True"}, "key", "breaking_changes", "minor_changes", (2, 0, 0)),
        (OLD | {"module/a/option/key": "type=str"}, "key", "minor_changes", "bugfixes", (1, 3, 0)),
        (OLD | {"module/b": "", "module/b/option/key": "required=True"}, "b", "minor_changes", "trivial", (1, 3, 0)),
    ],
)
def test_change_needs_its_section_and_version(
    new: dict[str, str], name: str, section: str, wrong_section: str, version: tuple[int, ...]
) -> None:
    assert list_unannounced(OLD, new, [{section: [f"``{name}``"]}]) == []
    assert len(list_unannounced(OLD, new, [{wrong_section: [f"``{name}``"], section: ["``other``"]}])) == 1
    assert find_lowest_version("1.2.3", compare(OLD, new)) == version

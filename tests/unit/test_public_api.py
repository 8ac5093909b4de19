# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the public API of every release still works."""

from __future__ import annotations

import pytest
from tools import public_api
from tools.checkout import read_galaxy
from tools.public_api import add_earlier_names, compare_with_releases, list_breaks, read_api, read_releases

URL, KEY, ADDRESS = (f"module/a/option/{name}" for name in ("url", "key", "address"))
OPTION = {"type": "str", "default": "x", "choices": ["x", "y"]}
OLD = {"module/a": {}, URL: OPTION}


@pytest.mark.slow
def test_the_api_of_every_release_is_provided():
    releases = read_releases()
    assert releases.keys() >= {"fec4a4d", "38bdca7f", "eaeefc41", "e99628c3", "736b05f8", "06d71445"}
    assert read_galaxy()["version"] in {release["version"] for release in releases.values()}, "run `make release`"
    messages = [f"{name}: {text}" for name, breaks in compare_with_releases(read_api()).items() for text in breaks]
    assert not messages, "\n".join(messages)


@pytest.mark.parametrize(
    ("new", "broken"),
    [
        ({}, ["module/a"]),
        ({"module/a": {}}, [URL]),
        (OLD | {URL: OPTION | {"type": "list"}}, [URL]),
        (OLD | {URL: OPTION | {"default": "y"}}, [URL]),
        (OLD | {URL: OPTION | {"default": None}}, [URL]),
        (OLD | {URL: OPTION | {"choices": ["x"]}}, [URL]),
        (OLD | {URL: OPTION | {"required": True}}, [URL]),
        (OLD | {KEY: {"required": True}}, [KEY]),
        ({"module/a": {}, ADDRESS: OPTION | {"type": "int"}, f"{ADDRESS}/aliases/url": {}}, [URL]),
        ({"module/a": {}, ADDRESS: OPTION, f"{ADDRESS}/aliases/url": {}}, []),
        ({"module/b": {}, "module/b/option/url": OPTION}, []),
        (OLD | {URL: OPTION | {"type": "raw", "choices": ["x", "y", "z"]}}, []),
        (OLD | {KEY: {}, f"{KEY}/inner": {"required": True}}, []),
        (OLD | {"module/c": {}, "module/c/option/key": {"required": True}}, []),
    ],
)
def test_only_incompatible_changes_are_reported(new, broken):
    breaks = list_breaks(OLD, add_earlier_names(new, [("module/a", "module/b")]), [OLD])
    assert [text.split()[0].rstrip(":") for text in breaks] == broken


def test_a_required_option_with_an_alias_is_not_new():
    new = {"module/a": {}, ADDRESS: {"required": True}, f"{ADDRESS}/aliases/url": {}}
    assert list_breaks({"module/a": {}, URL: {"required": True}}, add_earlier_names(new, [])) == []


def test_a_default_on_which_releases_differ_is_one_of_theirs_or_computed():
    second, computed, third = (OLD | {URL: OPTION | {"default": value}} for value in ("y", None, "z"))
    assert [len(list_breaks(OLD, api, [OLD, second])) for api in (OLD, second, computed, third)] == [0, 0, 0, 1]


@pytest.mark.parametrize(
    ("api", "version", "accepted"),
    [
        (OLD, "1.2.4", True),
        (OLD | {KEY: {}}, "1.2.4", False),
        (OLD | {KEY: {}}, "1.3.0", True),
        ({"module/a": {}}, "2.0.0", False),
    ],
)
def test_a_release_adds_a_record(api, version, accepted, tmp_path, monkeypatch):
    monkeypatch.setattr(public_api, "RECORDS", tmp_path)
    monkeypatch.setattr(public_api, "read_api", lambda: api)
    monkeypatch.setattr(public_api, "read_galaxy", lambda: {"version": version})
    public_api.write_record("first", "1.2.3", OLD)
    if accepted:
        public_api.main()
    else:
        with pytest.raises(SystemExit, match="Cannot release"):
            public_api.main()
    records = {name: release["api"] for name, release in read_releases().items()}
    assert records == {"first": OLD} | ({version: api} if accepted else {})

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the public API of the last release still works."""

from __future__ import annotations

import pytest
from tools import checkout, docs, public_api
from tools.checkout import read_galaxy
from tools.public_api import list_breaks, read_api, read_record

URL, KEY = (f"module/a/option/{name}" for name in ("url", "key"))
OPTION = {"type": "str", "default": "x", "choices": ["x", "y"]}
OLD = {"module/a": {}, URL: OPTION}


@pytest.mark.slow
def test_the_api_of_the_last_release_is_provided():
    version, released = read_record()
    assert read_galaxy()["version"] == version, "run `make release`"
    breaks = list_breaks(released, read_api())
    assert not breaks, "\n".join(breaks)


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
        (OLD | {URL: OPTION | {"type": "raw", "choices": ["x", "y", "z"]}}, []),
        (OLD | {KEY: {}, f"{KEY}/inner": {"required": True}}, []),
        (OLD | {"module/c": {}, "module/c/option/key": {"required": True}}, []),
    ],
)
def test_only_incompatible_changes_are_reported(new, broken):
    breaks = list_breaks(OLD, new)
    assert [text.split()[0].rstrip(":") for text in breaks] == broken


@pytest.fixture
def release(tmp_path, monkeypatch):
    """Return a function that releases an API after the release 1.2.3 of OLD."""
    monkeypatch.setattr(public_api, "RECORD", tmp_path / "record.json")
    public_api.write_record("1.2.3", OLD)

    def run(api, version):
        monkeypatch.setattr(public_api, "read_api", lambda: api)
        monkeypatch.setattr(public_api, "read_galaxy", lambda: {"version": version})
        public_api.main()

    return run


@pytest.mark.parametrize(
    ("api", "version"), [(OLD, "1.2.4"), (OLD | {KEY: {}}, "1.3.0"), (OLD | {URL: OPTION | {"type": "raw"}}, "1.2.4")]
)
def test_a_release_is_recorded_and_can_be_repeated(api, version, release):
    for _run in range(2):
        release(api, version)
        assert read_record() == (version, api)


@pytest.mark.parametrize(("api", "version"), [(OLD, "1.2.2"), (OLD | {KEY: {}}, "1.2.4"), ({"module/a": {}}, "2.0.0")])
def test_a_refused_release_changes_nothing(api, version, release):
    with pytest.raises(SystemExit, match="Cannot release"):
        release(api, version)
    assert read_record() == ("1.2.3", OLD)


def write_plugin(root, name, extra=""):
    file = root / "plugins" / f"{name}.py"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f'DOCUMENTATION = """\nshort_description: Test\nextends_documentation_fragment: []\n{extra}"""\n')
    return file.relative_to(root)


def test_a_private_plugin_is_neither_in_the_api_nor_in_the_reference(tmp_path, monkeypatch):
    root = tmp_path / "checkout"
    public = {write_plugin(root, f"{kind}/shown") for kind in ("modules", "action", "filter")}
    private = {write_plugin(root, f"{kind}/_hidden") for kind in ("modules", "action", "filter")}
    for tool in (checkout, public_api):
        monkeypatch.setattr(tool, "ROOT", root)
    monkeypatch.setattr(checkout, "files", lambda: public | private)

    assert dict(public_api.list_plugins()).keys() == {"module/shown", "filter/shown"}
    docs.copy_public_collection(tmp_path)
    collection = tmp_path / "ansible_collections/custodes/security_dr"
    assert {file.relative_to(collection) for file in collection.rglob("*.py")} == public

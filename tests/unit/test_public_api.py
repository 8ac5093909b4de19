# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the public API of every release still works."""

from __future__ import annotations

import pytest
from tools import checkout, docs, public_api, reference
from tools.checkout import list_private_plugins, read_galaxy
from tools.public_api import (
    add_earlier_names,
    add_release,
    compare_with_releases,
    list_breaks,
    read_api,
    read_record,
)

URL, KEY, ADDRESS = (f"module/a/option/{name}" for name in ("url", "key", "address"))
OPTION = {"type": "str", "default": "x", "choices": ["x", "y"]}
OLD = {"module/a": {}, URL: OPTION}
RELEASED = add_release({}, OLD)


@pytest.mark.slow
def test_the_api_of_every_release_is_provided():
    releases, released = read_record()
    assert releases.keys() >= {"fec4a4d", "38bdca7f", "07e8c1de"}
    assert read_galaxy()["version"] in releases.values(), "run `make release`"
    breaks = compare_with_releases(read_api(), released)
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
        ({"module/a": {}, ADDRESS: OPTION | {"type": "int"}, f"{ADDRESS}/aliases/url": {}}, [URL]),
        ({"module/a": {}, ADDRESS: OPTION, f"{ADDRESS}/aliases/url": {}}, []),
        ({"module/b": {}, "module/b/option/url": OPTION}, []),
        (OLD | {URL: OPTION | {"type": "raw", "choices": ["x", "y", "z"]}}, []),
        (OLD | {KEY: {}, f"{KEY}/inner": {"required": True}}, []),
        (OLD | {"module/c": {}, "module/c/option/key": {"required": True}}, []),
    ],
)
def test_only_incompatible_changes_are_reported(new, broken):
    breaks = list_breaks(RELEASED, add_earlier_names(new, [("module/a", "module/b")]))
    assert [text.split()[0].rstrip(":") for text in breaks] == broken


def test_a_required_option_with_an_alias_is_not_new():
    new = {"module/a": {}, ADDRESS: {"required": True}, f"{ADDRESS}/aliases/url": {}}
    assert list_breaks({"module/a": [{}], URL: [{"required": True}]}, add_earlier_names(new, [])) == []


def test_a_default_on_which_releases_differ_is_one_of_theirs_or_computed():
    second, computed, third = (OLD | {URL: OPTION | {"default": value}} for value in ("y", None, "z"))
    released = add_release(RELEASED, second)
    assert [len(list_breaks(released, api)) for api in (OLD, second, computed, third)] == [0, 0, 0, 2]


@pytest.mark.parametrize("choices", [["x", "y"], ["x", "z"]])
def test_the_choices_of_each_release_are_kept(choices):
    released = add_release(RELEASED, OLD | {URL: OPTION | {"choices": ["x", "z"]}})
    assert len(list_breaks(released, OLD | {URL: OPTION | {"choices": choices}})) == 1


@pytest.fixture
def release(tmp_path, monkeypatch):
    """Return a function that releases an API after the release 1.2.3 of OLD."""
    monkeypatch.setattr(public_api, "RECORD", tmp_path / "record.json")
    monkeypatch.setattr(public_api, "list_private_plugins", lambda _root: list_private_plugins(tmp_path))
    public_api.write_record({"first": "1.2.3"}, RELEASED)

    def run(api, version):
        monkeypatch.setattr(public_api, "read_api", lambda: api)
        monkeypatch.setattr(public_api, "read_galaxy", lambda: {"version": version})
        public_api.main()

    return run


@pytest.mark.parametrize(
    ("api", "version", "added"),
    [
        (OLD, "1.2.4", {}),
        (OLD | {KEY: {}}, "1.3.0", {KEY: [{}]}),
        (OLD | {URL: OPTION | {"type": "raw"}}, "1.2.4", {URL: [OPTION, OPTION | {"type": "raw"}]}),
        (
            {"module/a": {}, ADDRESS: OPTION, f"{ADDRESS}/aliases/url": {}},
            "1.3.0",
            {ADDRESS: [OPTION], f"{ADDRESS}/aliases/url": [{}]},
        ),
    ],
)
def test_a_release_only_adds_to_the_record_and_can_be_repeated(api, version, added, release):
    for _run in range(2):
        release(api, version)
        assert read_record() == ({"first": "1.2.3", version: version}, RELEASED | added)


@pytest.mark.parametrize(("api", "version"), [(OLD, "1.2.3"), (OLD | {KEY: {}}, "1.2.4"), ({"module/a": {}}, "2.0.0")])
def test_a_refused_release_changes_nothing(api, version, release):
    with pytest.raises(SystemExit, match="Cannot release"):
        release(api, version)
    assert read_record() == ({"first": "1.2.3"}, RELEASED)


def write_plugin(root, name, extra=""):
    file = root / "plugins" / f"{name}.py"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f'DOCUMENTATION = """\nshort_description: Test\nextends_documentation_fragment: []\n{extra}"""\n')
    return file.relative_to(root)


@pytest.mark.parametrize("name", ["modules/_private", "filter/_private"])
def test_a_release_is_refused_if_the_changelog_would_list_a_private_plugin(name, release, tmp_path):
    write_plugin(tmp_path, name, "version_added: 1.3.0")
    with pytest.raises(SystemExit, match=r"_private\.py"):
        release(OLD, "1.3.0")
    write_plugin(tmp_path, name)
    release(OLD, "1.3.0")


def test_a_private_plugin_is_neither_in_the_api_nor_in_the_reference(tmp_path, monkeypatch):
    root = tmp_path / "checkout"
    public = {write_plugin(root, f"{kind}/shown") for kind in ("modules", "action", "filter")}
    private = {write_plugin(root, f"{kind}/_hidden") for kind in ("modules", "action", "filter")}
    for tool in (checkout, public_api, reference):
        monkeypatch.setattr(tool, "ROOT", root)
    monkeypatch.setattr(checkout, "files", lambda: public | private)

    assert dict(public_api.list_plugins()).keys() == {"module/shown", "filter/shown"}
    assert reference.list_modules(building_blocks=False) == ["shown"]
    docs.copy_public_collection(tmp_path)
    collection = tmp_path / "ansible_collections/custodes/security_dr"
    assert {file.relative_to(collection) for file in collection.rglob("*.py")} == public

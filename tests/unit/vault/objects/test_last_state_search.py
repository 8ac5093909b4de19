# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The search for the last state that has an object. The snapshots are simulated, and so is each node."""

from contextlib import contextmanager
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RestoredNodeError, SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import last_state, single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.path_lists import split_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import (
    MISSING,
    SAME,
    Difference,
    Selection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Job, NoMatchError

HOUR = 3600
START = 1_800_000_000


class World:
    """Hourly snapshots, named by their hour. Each object exists from one hour to another, which may be a fraction."""

    def __init__(self, count, lives):
        self.count, self.lives = count, lives
        self.live, self.unreadable, self.has_log = set(), set(), False
        self.opened = []

    def get_entry(self, hour):
        return SimpleNamespace(
            name=f"{hour:g}.snap", taken_at=datetime.fromtimestamp(START + hour * HOUR, timezone.utc)
        )

    @contextmanager
    def open_sides(self, request, check, _repeats=None):
        if request.time:
            hour = (request.until - START) / HOUR
        else:
            hour = self.count - 1 if request == NEWEST else int(request.text.removesuffix(".snap"))
        entry = self.get_entry(hour)
        state = {"title": entry.name, "moment": entry.taken_at, "replay": request.time, "manifest": None}
        check(SimpleNamespace(request=request, stores_with_log=["store"] * self.has_log, **state))
        self.opened.append(hour)
        if hour in self.unreadable:
            raise RestoredNodeError("The key shares do not unseal it.")
        yield {path for path, (first, last) in self.lives.items() if first <= hour <= last}

    def compare_sides(self, paths, selection):
        selected = filter(selection.matches, sorted(paths | self.live))
        return [Difference(path, "kv1", SAME if path in self.live else MISSING) for path in selected]

    def run_comparison(self, job, request, selection, **_options):
        with job.open_sides(request, lambda _snapshot: None) as paths:
            results = self.compare_sides(paths, selection)
        if not results:
            raise NoMatchError("No object matches.")
        missing = [one.path for one in results if one.status == MISSING]
        result = {"hour": self.opened[-1], "missing": missing, "restorable": len(missing), "unrestorable": 0}
        return {**result, "table": [], "remarks": [], "snapshot": {}}

    def compare(self, *paths, request=NEWEST):
        job = Job(None, [], None, None, 0, {})
        result = last_state.compare(job, request, last_state.Wish(paths, allow_other_cluster=True))
        assert result["table"] == [remark["text"] for remark in result["remarks"]]
        return SimpleNamespace(text=" ".join(result["table"]), **result)


@pytest.fixture
def make_world(monkeypatch):
    def make(count, lives):
        world = World(count, lives)
        copies = [SimpleNamespace(entry=world.get_entry(hour)) for hour in range(count)]
        monkeypatch.setattr(single_secrets.Job, "open_sides", lambda _job, *arguments: world.open_sides(*arguments))
        monkeypatch.setattr(single_secrets.Job, "report", lambda _job, _text: None)
        monkeypatch.setattr(last_state, "take_inventory", lambda _stores: SimpleNamespace(own=copies))
        monkeypatch.setattr(last_state, "run_comparison", world.run_comparison)
        monkeypatch.setattr(
            last_state, "_compare_path", lambda paths, path: world.compare_sides(paths, Selection([path]))
        )
        return world

    return make


def at(hour):
    return format_utc(START + hour * HOUR)


@pytest.mark.parametrize("last", [0, 1, 487, 900, 997, 998])
def test_few_of_many_snapshots_show_the_last_state(make_world, last):
    world = make_world(1000, {"kv/db": (0, last)})
    result = world.compare("kv/db")
    assert (result.hour, result.missing) == (last, ["kv/db"])
    assert f"between {at(last)} and {at(last + 1)}" in result.text
    assert len(world.opened) <= 2 * (999 - last).bit_length() + 2


@pytest.mark.parametrize("hour", range(7))
def test_a_short_life_is_found_in_a_small_store(make_world, hour):
    assert make_world(8, {"kv/db": (hour, hour)}).compare("kv/db").hour == hour


def test_a_path_that_is_not_found_names_the_states_that_were_read(make_world):
    world = make_world(100, {"kv/db": (50, 50)})
    with pytest.raises(SecretsError, match="read 9 of 100") as error:
        world.compare("kv/db")
    assert type(error.value) is SecretsError
    assert all(f" {hour}.snap" in str(error.value) for hour in world.opened)


def test_a_requested_state_and_an_object_of_the_newest_one_need_no_search(make_world):
    world = make_world(9, {"kv/db": (0, 3), "kv/new": (0, 8)})
    with pytest.raises(SecretsError):
        world.compare("kv/db", request=Request.named("5.snap"))
    assert (world.compare("kv/new").text, world.opened) == ("", [5, 8])


def test_an_object_of_the_newest_state_does_not_return_from_an_older_one(make_world):
    result = make_world(9, {"kv/db": (0, 3), "kv/new": (0, 8)}).compare("kv/db", "kv/new")
    assert (result.hour, result.missing) == (8, ["kv/new"])
    assert f"kv/db vanished between {at(3)} and {at(4)}" in result.text


def test_each_run_restores_the_paths_that_vanished_last(make_world):
    world = make_world(9, {"kv/a": (0, 5), "kv/b": (0, 5), "kv/c": (0, 2), "kv/intact": (0, 8)})
    world.live = {"kv/intact"}
    paths = "kv/intact,kv/c, kv/a,kv/b,kv/typo"
    first = world.compare(paths)
    assert (first.hour, first.missing) == (5, ["kv/a", "kv/b"])
    assert all(path in first.text for path in ("kv/c", "kv/typo", "kv/intact"))
    world.live.update(first.missing)
    second = world.compare(paths)
    assert (second.hour, second.missing) == (2, ["kv/c"])


def test_a_wildcard_is_searched_only_if_nothing_matches(make_world):
    world = make_world(9, {"kv/old/db": (0, 3), "kv/intact": (0, 8)})
    world.live = {"kv/intact"}
    assert (world.compare("kv/*").missing, world.compare("kv/old/", "kv/intact").missing) == ([], [])
    assert world.opened == [8, 8]
    assert world.compare("kv/old/").hour == 3


def test_unreadable_snapshots_are_named_and_fail_no_comparison(make_world):
    world = make_world(100, {"kv/db": (0, 96), "kv/intact": (0, 99)})
    world.live, world.unreadable = {"kv/intact"}, {97}
    result = world.compare("kv/db")
    assert (result.hour, "cannot read 97.snap" in result.text) == (96, True)
    assert f"between {at(96)} and {at(98)}" in result.text
    world.opened, world.unreadable = [], set(range(99))
    assert world.compare("kv/db", "kv/intact").hour == 99
    assert len(world.opened) == 1 + last_state.MAX_FAILURES


def test_the_log_gives_the_last_minute(make_world):
    world = make_world(9, {"kv/db": (0, 3.7)})
    world.has_log = True
    assert 3.7 - 1 / 60 <= world.compare("kv/db").hour <= 3.7


def test_a_path_that_a_requested_state_lacks_is_open_beside_the_others(make_world):
    result = make_world(2, {"kv/a": (0, 1)}).compare("kv/a", "kv/typo", request=Request.named("1.snap"))
    assert result.text == "NOT FOUND: Neither that state nor the live cluster has kv/typo."


def test_a_name_with_a_comma_selects_nothing_else(make_world):
    world = make_world(2, {"kv/a,kv/b": (0, 1), "kv/a": (0, 1), "kv/b": (0, 1)})
    assert world.compare("kv/a,kv/b").missing == ["kv/a,kv/b"]
    assert world.compare("kv/b,kv/a").missing == ["kv/a", "kv/b"]


@pytest.mark.parametrize(
    ("text", "paths"),
    [
        ("kv/a , /pki/,kv/a", ["kv/a", "pki/"]),
        ("kv/cn=a,dc=b", ["kv/cn=a,dc=b"]),
        ("kv/cn=a,dc=b,kv/*", ["kv/cn=a,dc=b", "kv/*"]),
        ("kv/a,", ["kv/a,"]),
    ],
)
def test_a_comma_separates_only_whole_paths(text, paths):
    assert split_paths([text]) == paths

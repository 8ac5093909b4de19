# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The search for the last state that has an object. The snapshots are simulated, and so is each node."""

import json
import os
from contextlib import contextmanager, nullcontext
from datetime import datetime, timezone
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RestoredNodeError, SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.choice import State
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.job import _list_unreviewed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import (
    last_state,
    single_secrets,
    state_search,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.path_lists import split_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import (
    MISSING,
    SAME,
    WRITE,
    Difference,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.vanished import Clue
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore

HOUR = 3600
START = 1_800_000_000


class World:
    """Hourly snapshots, named by their hour. Each object exists from one hour to another, which may be a fraction."""

    def __init__(self, directory, count, lives):
        self.directory, self.count, self.lives = directory, count, lives
        self.live, self.unreadable, self.has_log = set(), set(), False
        self.opened, self.files = [], []
        self.stores, self.timeline, self.passed_over = [FilesystemStore(str(directory))], [], []

    def add_undated(self, name, modified=None):
        """Without the hour of its modification, the store cannot describe the file."""
        self.timeline.append(State(name, self.stores[0].label))
        if modified is not None:
            (self.directory / name).write_text('{"errors":["permission denied"]}')
            os.utime(self.directory / name, (START + modified * HOUR,) * 2)

    def get_entry(self, hour):
        return SimpleNamespace(
            name=f"{hour:g}.snap", taken_at=datetime.fromtimestamp(START + hour * HOUR, timezone.utc), size=2**30
        )

    def download(self, _stores, request, _directory=None):
        if request.time:
            hour = (request.until - START) / HOUR
        else:
            hour = self.count - 1 if request == NEWEST else int(request.text.removesuffix(".snap"))
        entry = self.get_entry(hour)
        facts = {"name": entry.name, "store": "", "taken_at": "", "sha256": "", "rejected": []}
        facts["passed_over"] = self.passed_over
        state = {
            "title": entry.name,
            "moment": entry.taken_at,
            "replay": request.time and "log",
            "manifest": None,
            "path": hour,
            "timeline": self.timeline,
        }
        state.update(to_dict=facts.copy, list_remarks=list, ignored=[], unauthentic="", copy=Mock(entry=entry))
        return SimpleNamespace(request=request, stores_with_log=["store"] * self.has_log, **state)

    def list_paths(self, hour):
        return {path for path, (first, last) in self.lives.items() if first <= hour <= last}

    @contextmanager
    def open_sides(self, request, check, _repeats=None):
        snapshot = self.download([], request)
        check(snapshot)
        self.opened.append(snapshot.path)
        if snapshot.path in self.unreadable:
            raise RestoredNodeError("The key shares do not unseal it.")
        yield Mock(snapshot=Mock(paths=self.list_paths(snapshot.path)))

    def find_vanished(self, hour, selection):
        self.files.append(hour)
        return set(map(Clue, filter(selection.matches, self.list_paths(hour) - self.list_paths(self.count - 1))))

    def make_plan(self, snapshot, _live, selection, *_arguments):
        results = [
            Difference(path, "kv1", SAME) if path in self.live else Difference(path, "kv1", MISSING, action=WRITE)
            for path in filter(selection.matches, sorted(snapshot.paths | self.live))
        ]
        return SimpleNamespace(compare=partial(iter, results), notes=[])

    def compare(self, *paths, request=NEWEST, since=None):
        """`missing` has the hour from which each path would return, and `hour` is the latest one."""
        job = Job(None, self.stores, Mock(), self.directory, 0, {})
        result = last_state.compare(job, request, last_state.Wish(paths, since, allow_other_cluster=True))
        stored = json.loads((self.directory / single_secrets.COMPARISON).read_text())
        hours = [float(state["name"].removesuffix(".snap")) for state in stored["states"]]
        return SimpleNamespace(
            text=" ".join(remark["text"] for remark in result["remarks"]),
            table=" ".join(result["table"]),
            hour=float(result["snapshot"]["name"].removesuffix(".snap")),
            missing={row["path"]: hours[row["origin"]] for row in stored["differences"]},
            is_open=any(remark["kind"] == "open_point" for remark in result["remarks"]),
        )


@pytest.fixture
def make_world(monkeypatch, tmp_path):
    def make(count, lives):
        world = World(tmp_path, count, lives)
        copies = [SimpleNamespace(entry=world.get_entry(hour)) for hour in range(count)]
        monkeypatch.setattr(Job, "open_sides", lambda _job, *arguments: world.open_sides(*arguments))
        monkeypatch.setattr(Job, "identify", lambda _job: {"cluster": {"name": "prod"}})
        monkeypatch.setattr(state_search, "take_inventory", lambda _stores: SimpleNamespace(own=copies))
        monkeypatch.setattr(single_secrets, "Plan", world.make_plan)
        monkeypatch.setattr(last_state, "Plan", world.make_plan)
        monkeypatch.setattr(last_state, "download", world.download)
        monkeypatch.setattr(last_state, "workspace", lambda _parent: nullcontext(tmp_path))
        monkeypatch.setattr(last_state, "Newest", Mock(return_value=world))
        return world

    return make


def at(hour):
    return format_utc(START + hour * HOUR)


@pytest.mark.parametrize("last", [0, 1, 487, 900, 997, 998])
def test_few_of_many_snapshots_show_the_last_state(make_world, last):
    world = make_world(1000, {"kv/db": (0, last)})
    result = world.compare("kv/db")
    assert result.missing == {"kv/db": last}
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


def test_each_path_returns_from_its_own_last_state(make_world):
    world = make_world(9, {"kv/a": (0, 5), "kv/b": (0, 5), "kv/c": (0, 2), "kv/new": (0, 8), "kv/intact": (0, 8)})
    world.live = {"kv/intact"}
    result = world.compare("kv/intact,kv/c, kv/a,kv/b,kv/new,kv/typo")
    assert result.missing == {"kv/new": 8, "kv/a": 5, "kv/b": 5, "kv/c": 2}
    assert f"kv/c vanished between {at(2)} and {at(3)}" in result.text
    assert (result.is_open, "kv/typo" in result.text) == (True, True)


@pytest.mark.parametrize("pattern", ["kv/*", "kv/app/"])
def test_a_wildcard_offers_the_vanished_names_and_needs_a_node_only_for_their_states(make_world, pattern):
    lives = {"kv/app/a": (0, 990), "kv/app/deep/b": (0, 487), "kv/app/intact": (0, 999), "other/db": (0, 900)}
    world = make_world(1000, lives)
    world.live = {"kv/app/intact"}
    result = world.compare(pattern)
    assert (result.missing, result.is_open) == ({"kv/app/a": 990, "kv/app/deep/b": 487}, False)
    assert (world.opened, len(world.files) < 30) == ([999, 990, 487], True)
    assert f"back to {at(0)}" in result.text


def test_since_ends_the_search(make_world):
    world = make_world(100, {"kv/a": (0, 90), "kv/on-purpose": (0, 80), "kv/intact": (0, 99)})
    world.live = {"kv/intact"}
    assert world.compare("kv/", since=at(90.5)).missing == {"kv/a": 90}
    assert min(world.files) == 90


def test_a_run_names_the_state_at_which_it_stops(make_world):
    world = make_world(12, {f"kv/{hour}": (0, hour) for hour in range(12)})
    result = world.compare("kv/")
    assert sorted(result.missing.values()) == list(range(3, 12))
    assert "vault_secrets_snapshot=2.snap" in result.table
    assert (result.is_open, "leaves out kv/2, kv/1, kv/0." in result.text) == (True, True)


@pytest.mark.parametrize(("written", "nodes"), [(-1, []), (2.5, [2, 1, 0]), (18.5, list(range(18, 10, -1)))])
def test_changes_of_unknown_secrets_leave_nothing_open_for_an_intact_one(make_world, monkeypatch, written, nodes):
    same = Difference("kv/db", "kv2", SAME, changed=START + int(written * HOUR))
    plan = SimpleNamespace(compare=partial(iter, [same]), notes=[])
    monkeypatch.setattr(World, "make_plan", lambda *_arguments: plan)
    monkeypatch.setattr(World, "find_vanished", lambda _world, hour, _selection: {Clue("", f"metadata/{hour}")})
    monkeypatch.setattr(last_state, "MIN_READS", 20)
    world = make_world(20, {})
    assert (world.compare("kv/db").is_open, world.opened) == (False, [19, *nodes])
    assert world.compare("kv/").is_open


def test_a_vanished_name_in_a_state_that_no_node_opens_is_an_open_point(make_world):
    world = make_world(3, {"kv/a": (0, 0), "kv/intact": (0, 2)})
    world.live, world.unreadable = {"kv/intact"}, {0}
    result = world.compare("kv/")
    assert (result.is_open, "kv/a" in result.text) == (True, True)


def test_a_directory_that_neither_side_has_is_found(make_world):
    assert make_world(9, {"kv/old/a": (0, 3), "kv/old/b": (0, 1)}).compare("kv/old/").missing == {
        "kv/old/a": 3,
        "kv/old/b": 1,
    }


def test_unreadable_snapshots_are_named_and_open_only_if_they_may_have_a_later_value(make_world):
    world = make_world(100, {"kv/db": (0, 96), "kv/intact": (0, 99)})
    world.live, world.unreadable = {"kv/intact"}, {97}
    result = world.compare("kv/db")
    assert (result.hour, "cannot read 97.snap" in result.text, result.is_open) == (96, True, True)
    world.unreadable = {95}
    assert not world.compare("kv/db").is_open
    assert f"between {at(96)} and {at(98)}" in result.text
    world.opened, world.unreadable = [], set(range(99))
    assert world.compare("kv/db", "kv/intact").hour == 99
    assert len(world.opened) == 1 + state_search.MAX_FAILURES


@pytest.mark.parametrize(
    ("name", "modified", "may_be_newest", "may_be_last"),
    [
        (f"{at(2.5)}.snap", 9, False, False),
        (f"{at(3)}.snap", 0, False, True),
        (f"{at(5)}.snap", 9, False, False),
        (f"{at(8)}.snap", 0, True, False),
        ("cron.snap", 2.5, False, False),
        ("cron.snap", 3.5, False, True),
        ("cron.snap", 9, True, False),
        ("cron.snap", None, True, True),
    ],
)
def test_a_file_of_unknown_age_is_open_if_it_can_be_the_state_that_matters(
    make_world, name, modified, may_be_newest, may_be_last
):
    world = make_world(9, {"kv/db": (0, 3), "kv/new": (0, 8)})
    world.add_undated(name, modified)
    assert bool(_list_unreviewed(world.download([], NEWEST), world.stores)) == may_be_newest
    assert world.compare("kv/new").is_open == may_be_newest
    for path in ("kv/db", "kv/"):
        result = world.compare(path)
        assert (result.is_open, name in result.text) == (may_be_newest or may_be_last,) * 2
    assert not world.compare("kv/db", request=Request.named("3.snap")).is_open


def test_a_damaged_newest_snapshot_is_open_and_a_flagged_one_is_not(make_world):
    world = make_world(2, {"kv/db": (0, 1)})
    for reason in ("damaged", "flagged"):
        world.passed_over = [{"name": "2.snap", "store": "", "is_log": False, "until": at(2), "reason": reason}]
        assert world.compare("kv/db").is_open == (reason == "damaged")


def test_the_log_gives_the_last_minute(make_world):
    world = make_world(9, {"kv/db": (0, 3.7)})
    world.has_log = True
    assert 3.7 - 1 / 60 <= world.compare("kv/db").hour <= 3.7
    world.live = {"kv/intact"}
    assert 3.7 - 1 / 60 <= world.compare("kv/").hour <= 3.7


def test_a_path_that_a_requested_state_lacks_is_open_beside_the_others(make_world):
    result = make_world(2, {"kv/a": (0, 1)}).compare("kv/a", "kv/typo", request=Request.named("1.snap"))
    assert result.text == "NOT FOUND: Neither that state nor the live cluster has kv/typo."


def test_a_name_with_a_comma_selects_nothing_else(make_world):
    world = make_world(2, {"kv/a,kv/b": (0, 1), "kv/a": (0, 1), "kv/b": (0, 1)})
    assert world.compare("kv/a,kv/b").missing == {"kv/a,kv/b": 1}
    assert world.compare("kv/b,kv/a").missing == {"kv/a": 1, "kv/b": 1}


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

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An interrupted replay, and a secret that was created again. KV version 2 is simulated."""

import signal
from collections import Counter
from itertools import count
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import last_state, secrets_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import compare_object
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import KV2, Collection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Compared
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.versioned_secrets import (
    Secret,
    restore,
)

MOUNT, TIMES = Collection(KV2, "kv/"), count()


class Kv:
    """A mount with one secret. `before_write` gets the number of each version."""

    def __init__(self, *values):
        self.versions, self.settings, self.before_write = {}, {}, int
        for value in values:
            self.write("kv/data/db", {"data": {"value": value}})

    def describe(self, _mount, _name):
        return secrets_objects.describe(KV2, self.read("kv/metadata/db")) if self.versions or self.settings else None

    def read(self, path, query="", **_options):
        if path.startswith("kv/data/"):
            version = self.versions.get(int(query.removeprefix("?version=")))
            return None if not version or version.get("deletion_time") else version
        return {
            **self.settings,
            "current_version": len(self.versions),
            "versions": {str(key): one for key, one in self.versions.items()},
        }

    def write(self, path, body):
        operation = path.split("/")[1]
        if operation == "data":
            self.before_write(len(self.versions) + 1)
            self.versions[len(self.versions) + 1] = {**body, "created_time": f"2026-01-01T00:00:00.{next(TIMES):06}Z"}
        elif operation == "metadata":
            self.settings = body
        for number in body.get("versions", ()):
            self.versions[number]["deletion_time"] = "" if operation == "undelete" else "2026-01-02T00:00:00Z"

    def list_values(self):
        return [None if one.get("deletion_time") else one["data"]["value"] for one in self.versions.values()]


def compare(old, live):
    return compare_object(old, live, MOUNT, MOUNT, "db")


def replay(old, live):
    restore(Secret(old, MOUNT, "db"), Secret(live, MOUNT, "db"), compare(old, live), lambda _path, _content: "")


@pytest.mark.parametrize("error", [SecretsError, KeyboardInterrupt])
def test_a_failed_replay_hides_the_old_value_until_the_next_run(error):
    def fail(number):
        if number == 3:
            raise error("Stopped.")

    old, live = Kv("a", "b", "c"), Kv()
    live.before_write = fail
    with pytest.raises(error):
        replay(old, live)
    assert live.list_values() == ["a", None]
    live.before_write = int
    replay(old, live)
    assert live.list_values() == ["a", "b", "c"]


def test_a_failed_replay_keeps_the_version_of_a_client():
    def write_first(number):
        live.versions[number] = {"data": {"value": "client"}}
        raise SecretsError("Conflict.")

    live = Kv()
    live.before_write = write_first
    with pytest.raises(SecretsError):
        replay(Kv("a", "b"), live)
    assert live.list_values() == ["client"]


def test_a_signal_waits_for_the_last_version():
    live = Kv()
    live.before_write = lambda _number: signal.raise_signal(signal.SIGTERM)
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            replay(Kv("a", "b"), live)
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert live.list_values() == ["a", "b"]


@pytest.mark.parametrize(
    ("values", "is_lost"), [("x", True), ("xyz", True), ("ab", False), ("abc", False), ("xyb", False)]
)
def test_a_secret_that_was_created_again_is_an_open_point_if_its_value_is_lost(values, is_lost):
    old, live = Kv("a", "b"), Kv(*values)
    newest, earlier = compare(live, live), compare(old, live)
    earlier = last_state._recognize_restored(SimpleNamespace(snapshot=old, live=live), earlier)
    newest, earlier = (Compared([], Counter(), {"kv/db": [one]}, [], []) for one in (newest, earlier))
    comparison = SimpleNamespace(compared=newest, remarks=[], _recreated=set())
    assert last_state._Comparison._may_hide_loss(comparison, "kv/db")
    state = SimpleNamespace(title="1.snap", request=SimpleNamespace(text="1.snap"))
    last_state._Comparison._report_recreated(comparison, SimpleNamespace(last=state), earlier)
    assert ["vault_secrets_snapshot=1.snap" in str(one) for one in comparison.remarks] == [True] * is_lost


def test_metadata_that_a_client_writes_during_the_safety_copy_stays():
    def write_as_client(_path, _content):
        live.settings = {"custom_metadata": {"owner": "theirs"}}
        return "copy"

    old, live = Kv("a"), Kv("b")
    old.settings, live.settings = {"custom_metadata": {"owner": "old"}}, {"custom_metadata": {"owner": "new"}}
    with pytest.raises(SecretsError, match="has changed"):
        restore(Secret(old, MOUNT, "db"), Secret(live, MOUNT, "db"), compare(old, live), write_as_client)
    assert live.settings == {"custom_metadata": {"owner": "theirs"}}

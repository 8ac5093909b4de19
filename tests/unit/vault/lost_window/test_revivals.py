# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The open points for lost deletions and writes. The log and the restored cluster are simulated."""

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import events, kinds
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.changes import LOST, Trust
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.entries import digest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.revivals import Revivals
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.spool import Change

TYPES = {"sys/": "system", "secret/": "kv", "auth/userpass/": "userpass"}
USER = "auth/userpass/users/ada"
OLD, NEW = {"created_time": "2026-11-23T12:00:00Z"}, {"created_time": "2036-11-23T12:00:00Z"}


@pytest.fixture
def review(monkeypatch):
    """Return a function that returns the reason of each open point."""
    monkeypatch.setattr(f"{Revivals.__module__}.is_confirmed", bool)

    def to_change(time, request, is_later):
        operation, full, sent = request
        mount = next(one for one in TYPES if full.startswith(one))
        path, is_auth = full.removeprefix(mount), mount.startswith("auth/")
        kind = kinds.classify(TYPES[mount], operation, path, is_auth=is_auth)
        values = events._digest_values(sent) if kinds.can_withdraw(kind, path, is_auth=is_auth) else ""
        fields = dict.fromkeys(events.Event._fields, "") | {"id": str(time), "time": time, "is_response": True}
        fields |= {"kind": kinds.LATER if is_later else kind, "operation": operation, "mount": mount, "path": path}
        return Change([(events.Event(**fields | {"values": values}), 1)], time)

    def run(lost, later=(), live=None):
        changes = [to_change(time, one, time >= len(lost)) for time, one in enumerate([*lost, *later])]
        reasons = {}
        cluster = SimpleNamespace(mounts=TYPES, namespaces=[""], product=None, read=lambda _path: live)
        cluster.hash_values = lambda values: [(digest(value), name) for value, name in values]
        cluster.note = lambda point: reasons.update({"": point.text})
        scan = SimpleNamespace(cluster=cluster, window=SimpleNamespace(end=2e9), name_witnesses=lambda _mask: [])
        scan.spool = SimpleNamespace(list_changes=lambda names: [one for one in changes if one.event.kind in names])
        timeline = SimpleNamespace(locate=lambda event: event.mount, judge=lambda _change: LOST)
        found = Revivals(scan, timeline, Trust(None, []), []).find()
        return reasons | {row["name"]: row["reason"] for row in found}

    return run


def test_deleted_metadata_is_open_while_an_old_version_exists(review):
    lost = [("delete", "secret/metadata/leak", {})]
    (reason,) = review(lost, live={"versions": {"1": OLD, "2": OLD, "3": NEW}}).values()
    assert reason.startswith("version 1, 2 was destroyed")
    assert review(lost, live={"versions": {"1": {**OLD, "destroyed": True}, "2": NEW}}) == review(lost) == {}


@pytest.mark.parametrize(
    ("moves", "names"),
    [
        ([("secret", "b")], ["sys/mounts/secret"]),
        ([("secret/", "a/"), ("a/", "b/")], ["sys/mounts/secret"]),
        ([("disabled-again", "b")], []),
        ([("secret", "a")], []),
    ],
)
def test_a_moved_and_disabled_mount_is_open_at_its_old_path(review, moves, names):
    lost = [("update", "sys/remount", {"from": old, "to": new}) for old, new in moves]
    assert list(review([*lost, ("delete", "sys/mounts/b", {})])) == names


@pytest.mark.parametrize(("password", "names"), [("old", [USER]), ("new", [])])
def test_only_the_lost_password_repairs_a_user(review, password, names):
    lost, later = ([("update", f"{USER}/password", {"password": one})] for one in ("new", password))
    assert list(review(lost, later, {})) == names


def test_the_point_of_a_user_that_was_created_again_names_its_repair(review):
    lost = [("delete", USER, {}), ("create", USER, {"password": "new"})]
    assert "delete it, then create it" in review(lost, lost[1:], {})[USER]
    assert review(lost, lost, {}) == {}

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The review omits the backup's logout and the canary's write, and nothing that only looks like them."""

from __future__ import annotations

import json
from contextlib import closing
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.changes import Timeline
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.cluster import Mount
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.kinds import ADVICE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.scan import Scan, Window
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.sources import build_sources
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.spool import Spool

START = 1_795_485_600
MOUNTS = {"sys/": "system", "auth/token/": "token", "auth/approle/": "approle", "kv/": "kv"}
VALUE = {"data": {"custodes-canary": "1"}, "options": {"cas": 1}}
METADATA = {"max_versions": 1, "custom_metadata": {"owner": "custodes-canary"}}


def send(second, token, path, operation="update", data=None):
    """Return a request and its response. All clients have the same names. A token's first letter is its entity."""
    auth = {"display_name": "approle", "metadata": {"role_name": "custodes-canary"}, "entity_id": token[0].strip("-")}
    request = {"id": f"{second} {token}", "operation": operation, "path": path, "data": data}
    request.update(client_token=token, client_token_accessor=f"{token}.")
    entry = {"time": format_exact_time(START + second), "auth": auth, "request": request}
    response = {"auth": {**auth, "accessor": f"{token}."}} if path.endswith("login") else {}
    return [{**entry, "type": "request"}, {**entry, "type": "response", "response": response}]


def login(second, token):
    return send(second, token, "auth/approle/login")


def snapshot(second, token):
    return send(second, token, "sys/storage/raft/snapshot", "read")


def logout(second, token):
    return send(second, token, "auth/token/revoke-self")


def read(second, token):
    return send(second, token, "kv/data/custodes-canary/read", "read", {"audit_marker": "custodes-audit-marker"})


def write(second, token, data=VALUE, path="data/custodes-canary/write/host"):
    return send(second, token, f"kv/{path}", data=data)


BACKUP = login(-1, "b1") + snapshot(0.5, "b1")
CANARY = read(10, "c1") + write(11, "c1", METADATA, "metadata/custodes-canary/write/host") + write(12, "c1")


def list_findings(directory, *logs):
    """Return the seconds of all findings except logins."""
    cluster = SimpleNamespace(
        mounts={path: Mount(kind, "") for path, kind in MOUNTS.items()},
        markers={},
        namespaces=[""],
        find_mount=lambda path: next(name for name in MOUNTS if path.startswith(name)),
    )
    with closing(Spool()) as spool:
        scan = Scan(cluster, Window(START, START + 9000, 300), spool, lambda _text: None)
        for number, entries in enumerate(logs):
            (file := directory / str(number)).write_text("\n".join(map(json.dumps, reversed(entries))))
            scan.read(build_sources([{"name": str(number), "type": "file", "url": str(file)}])[0])
        spool.finish()
        timeline = Timeline(scan)
        changes = spool.list_changes([kind for kind in ADVICE if kind != "login"])
        return sorted(change.event.time - START for change in changes if timeline.judge(change))


CASES = {
    "the backup's logout": (logout(2, "b1"), []),
    "a later backup": (login(50, "b2") + snapshot(51, "b2") + logout(52, "b2"), []),
    "a later canary": (read(70, "c2") + write(71, "c2"), []),
    "the backup writes": (write(1, "b1") + logout(2, "b1"), [1]),
    "the backup's login without a snapshot": (login(50, "b2") + logout(52, "b2"), [52]),
    "the backup's token is revoked much later": (logout(4000, "b1"), [4000]),
    "an old token takes a snapshot": (snapshot(51, "b2") + logout(52, "b2"), [52]),
    "another login takes a snapshot": (login(1, "x") + snapshot(2, "x") + logout(3, "x") + logout(4, "b1"), [3]),
    "the canary's logout": (logout(13, "c1"), [13]),
    "the canary writes other fields": (write(13, "c1", {**VALUE, "data": {"custodes-canary": "", "a": ""}}), [13]),
    "the canary writes elsewhere": (write(13, "c1", path="data/app"), [13]),
    "the canary overwrites the operator's secret": (write(13, "c1", path="data/custodes-canary/read"), [13]),
    "the canary deletes": (send(13, "c1", "kv/data/custodes-canary/write/host", "delete"), [13]),
    "the canary's login without the read": (write(13, "c2"), [13]),
    "another login writes first": (write(5, "x"), [5]),
    "another login imitates the whole run": (read(20, "x") + write(21, "x"), [21]),
    "a token without an entity imitates it": (read(20, "-") + write(21, "-"), [21]),
}


@pytest.mark.parametrize("name", CASES)
def test_only_the_routine_is_omitted(tmp_path, name):
    entries, expected = CASES[name]
    assert list_findings(tmp_path, BACKUP + CANARY + entries) == expected


def test_one_backend_cannot_make_a_change_routine(tmp_path):
    honest = BACKUP + login(50, "b2") + logout(52, "b2") + write(61, "x")
    assert list_findings(tmp_path, honest, honest + snapshot(51, "b2") + read(60, "x")) == [52, 61]

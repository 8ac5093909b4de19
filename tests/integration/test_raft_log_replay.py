# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real server's snapshot and log give its later snapshots, byte for byte."""

import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import transactions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.comparison import compare
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import BEGIN
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.events import find_events
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.files import NodeLog
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.replay import Stop, replay
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from hvac.exceptions import VaultError

pytestmark = pytest.mark.both_products


@pytest.fixture
def server(lab):
    cluster = lab.cluster("replay", nodes=1, awskms=False)
    cluster.initialize()
    yield cluster
    cluster.destroy()


def write(client, name, start):
    for number in range(40):
        client.write_data(f"plain/{name}-{number}", data={"a": "x" * (700_000 if (name, number) == (0, 20) else 9)})
        client.write_data(f"plain/{name}/{number}", data={"a": "b"})
        update_shared_user(client, name, start)


def update_shared_user(client, name, start):
    start.wait(30)
    # OpenBao updates a user in a transaction, and rejects all but one of those that overlap.
    with suppress(VaultError):
        client.write_data("auth/userpass/users/shared/policies", data={"token_policies": f"policy{name}"})


def test_a_replay_gives_the_servers_own_state(server, tmp_path, monkeypatch):
    client, log = server.client(), NodeLog(server.leader().data)
    client.sys.enable_secrets_engine("kv", "plain")
    client.sys.enable_auth_method("userpass")
    client.write_data("auth/userpass/users/shared", data={"password": "dummy"})
    entries, snapshots = [], []

    def follow():
        entries.extend(log.read(entries[-1].index if entries else 0, 2**30))

    def take_snapshot():
        path = tmp_path / f"{len(snapshots)}.snap"
        path.write_bytes(client.sys.take_raft_snapshot().content)
        snapshots.append((path, verify_file(path).sha256))
        follow()

    take_snapshot()
    start = threading.Barrier(4)
    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write, server.client(), name, start) for name in range(4)]
        while wait(writers, timeout=0.01).not_done:
            follow()
            if len(entries) > 50 * len(snapshots):
                take_snapshot()
    for writer in writers:
        writer.result()
    take_snapshot()
    last = verify_file(snapshots[-1][0])

    assert any(entry.extensions for entry in entries)
    for base, (later, _sha256) in zip(snapshots, snapshots[1:]):
        assert compare(*base, entries, later, tmp_path) is None
        result = replay(*base, entries, tmp_path / "out")
        assert result.info.state_sha256 == last.state_sha256
    assert abs(result.time - last.written_at) < 30

    client.sys.disable_secrets_engine("plain")
    follow()
    result = replay(*snapshots[0], entries, tmp_path / "out", 50)
    assert (result.stop, result.info.state_sha256) == (Stop.MASS_DELETION, last.state_sha256)
    assert [event.kind for event in find_events(entries[last.index :])][:2] == ["mounts", "deletion"]
    take_snapshot()
    assert compare(*snapshots[0], entries, snapshots[-1][0], tmp_path) is None

    clients = [server.client() for _name in range(4)]

    def race_needs_the_checks():
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(update_shared_user, clients, range(4), [start] * 4))
        take_snapshot()
        base, (later, _sha256) = snapshots[-2:]
        assert compare(*base, entries, later, tmp_path) is None
        with monkeypatch.context() as patch:
            patch.setattr(transactions, "_passes", lambda *_arguments: True)
            return compare(*base, entries, later, tmp_path) is not None

    if any(operation.kind == BEGIN for entry in entries for operation in entry.operations):
        # A snapshot shows a rejection only if no accepted update follows it, so race until that happens.
        assert any(race_needs_the_checks() for _attempt in range(500))

# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill an unmodified ansible-playbook and its node in a restore through the API. See also compat/test_kills.py."""

import os
import signal

import pytest
from lab.kills import RESTORED, watch_logs
from lab.playbook import _descendants, _is_running, _signal, make_origin
from lab.processes import wait_for


@pytest.fixture
def origin(lab):
    made = make_origin(lab, "kills", nodes=1, database=False)
    made.cluster.wipe_and_start()
    yield made
    made.cluster.stop()


@pytest.fixture
def orphans():
    pids = []
    yield pids
    for pid in pids:
        _signal(pid, signal.SIGKILL)


def test_recovery_finishes_after_lost_keys_an_orphaned_worker_and_a_killed_leader(origin, orphans, tmp_path):
    (node,) = origin.cluster.nodes
    playbook = origin.playbook(
        tmp_path, login=origin.seed.recovery, vault_recovery_method="api", vault_recovery_redundancy_timeout=0
    )

    # ansible-playbook dies during the initialization. Its worker survives, but is frozen before it gets the keys.
    initializing = watch_logs([node], "creating Raft")
    first = playbook.start()
    initializing()
    node.pause()
    orphans += _descendants(first.pid)
    for pid in orphans:
        os.kill(pid, signal.SIGSTOP)
    os.kill(first.pid, signal.SIGKILL)
    assert first.finish().rc == -signal.SIGKILL
    node.resume()
    origin.cluster.wait_active()

    # The second run sets the cluster without keys aside. Then its leader dies in the middle of the restore.
    restored = watch_logs([node], RESTORED)
    second = playbook.start()
    try:
        restored()
        node.kill()
        assert len(list(node.data.glob("*/vault.db"))) == 1, second.output

        # The worker of the first run wakes up, while the second run waits for its leader.
        files = {path: path.read_bytes() for path in map(playbook.directory.joinpath, ("journal.json", "init.json"))}
        assert any(map(_is_running, orphans))
        for pid in orphans:
            _signal(pid, signal.SIGCONT)
        wait_for("the orphaned worker to end", lambda: not any(map(_is_running, orphans)))
        orphans.clear()
        assert {path: path.read_bytes() for path in files} == files
        assert not list(playbook.directory.glob("recovery-*"))
    finally:
        second.kill_all()

    finished = playbook.run()
    assert finished.rc == 0, finished.output
    assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    assert len(list(node.data.glob("*/vault.db"))) == 1

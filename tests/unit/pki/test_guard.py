# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The comparison of a host before and after a step, and the undo. OpenSSL is real, and systemd is **simulated**."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed, run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users import follow, guard
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.health import Scope, Server
from lab.endpoint import TlsServer
from unit.fake_systemd import FakeSystemd
from unit.pki.rotations import pem
from unit.pki.test_chain import make_cert

OLD, NEW = make_cert("old", ca=True), make_cert("new", ca=True)
SUB, NEW_SUB = make_cert("sub", OLD, ca=True), make_cert("new sub", NEW, ca=True)
LEAF, NEW_LEAF = make_cert("leaf", SUB), make_cert("leaf", NEW_SUB)
UNIT = "web.service"


class Machine(FakeSystemd):
    def __init__(self):
        super().__init__()
        self.state, self.invocation, self.can_reload, self.can_start = "active", "1", "yes", True
        self.verbs = []

    def run_other(self, command, _environment):
        return run_program(command)

    def describe(self, _name):
        values = {"Id": UNIT, "InvocationID": self.invocation, "CanReload": self.can_reload}
        return {**values, "ActiveState": self.state, "SubState": "running" if self.state == "active" else "dead"}

    def control(self, verb, _names):
        if verb != "reset-failed":
            self.verbs.append(verb)
            self.state = "active" if self.can_start else "failed"
        return Completed(0)


@pytest.fixture
def machine():
    return Machine()


@pytest.fixture
def start(tmp_path, monkeypatch, machine):
    monkeypatch.setattr(guard, "SETTLE_SECONDS", 0)
    monkeypatch.setattr(follow, "MARKERS", str(tmp_path / "markers"))
    guards = []

    def record(*paths, **fields):
        names = list(map(str, paths))
        scope = Scope(str(tmp_path), pem(OLD) + pem(NEW), names, names[:1], files_by_unit={UNIT: names})
        guards.append(guard.Guard(replace(scope, **fields), machine, None))
        guards[-1].record()
        return guards[-1], guards[-1].load()

    yield record
    for one in guards:
        one.discard()


@pytest.mark.parametrize(
    ("renewed", "intermediate", "is_broken"),
    [
        (NEW_LEAF, NEW_SUB, False),
        (NEW_LEAF, SUB, True),
        (make_cert("leaf", NEW_SUB, names=("other.test",)), NEW_SUB, True),
        (make_cert("leaf", NEW_SUB, names=("*.example.com",)), NEW_SUB, False),
    ],
)
def test_a_renewal_that_breaks_a_listener_is_undone(tmp_path, start, machine, renewed, intermediate, is_broken):
    file, before = tmp_path / "server.pem", LEAF.key_pem + LEAF.pem + SUB.pem
    file.write_bytes(before)
    file.chmod(0o640)
    server = TlsServer(file)
    try:
        watcher, record = start(file, identities=[], servers=[Server("127.0.0.1", server.port)])
        file.write_bytes(renewed.key_pem + renewed.pem + intermediate.pem)
        assert bool(watcher.compare(record, 0)) == is_broken
        assert watcher.undo(record, 0).endswith("Those from the controller were not repeated.")
    finally:
        server.stop()
    assert (file.read_bytes(), file.stat().st_mode & 0o777, machine.verbs) == (before, 0o640, ["reload"])
    assert watcher.load() is None


def test_a_leaf_is_put_back_with_its_key(tmp_path, start):
    contents = {tmp_path / "leaf.pem": LEAF.pem, tmp_path / "leaf.key": LEAF.key_pem, tmp_path / "chain.pem": SUB.pem}
    for path, data in contents.items():
        path.write_bytes(data)
    watcher, record = start(*contents)
    (tmp_path / "leaf.pem").write_bytes(NEW_LEAF.pem)
    (tmp_path / "leaf.key").write_bytes(NEW_LEAF.key_pem)
    assert watcher.compare(record, 0)
    watcher.undo(record, 0)
    assert {path: path.read_bytes() for path in contents} == contents


def test_the_comparison_waits_for_an_agent_that_renews_later(tmp_path, start, monkeypatch):
    def attempts(*_arguments):
        yield
        file.write_bytes(NEW_LEAF.pem + SUB.pem)
        yield

    file = tmp_path / "client.pem"
    file.write_bytes(LEAF.pem + SUB.pem)
    watcher, record = start(file, renewed=[str(file)])
    monkeypatch.setattr(guard, "attempts", attempts)
    assert watcher.compare(record, 60)


def test_a_link_is_turned_back_and_a_new_root_is_deleted(tmp_path, start):
    live, anchors = tmp_path / "live.pem", tmp_path / "anchors"
    anchors.mkdir()
    (tmp_path / "1.pem").write_bytes(LEAF.pem + SUB.pem)
    live.symlink_to("1.pem")
    watcher, record = start(live, directories=[str(anchors)])
    (tmp_path / "2.pem").write_bytes(NEW_LEAF.pem)
    (anchors / "new.crt").write_bytes(NEW.pem)
    live.unlink()
    live.symlink_to("2.pem")
    assert watcher.compare(record, 0)
    watcher.undo(record, 0)
    assert (str(live.readlink()), list(anchors.iterdir())) == ("1.pem", [])


@pytest.mark.parametrize("can_start", [True, False])
def test_a_unit_that_has_ended_is_started_again(start, machine, can_start):
    watcher, record = start()
    machine.state, machine.can_start = "inactive", can_start
    assert (not watcher.compare(record, 0), watcher.started) == (can_start, [UNIT])
    assert ("NOT" not in watcher.undo(record, 0)) == can_start


def test_a_unit_that_was_stopped_before_stays_stopped(start, machine):
    machine.state = "inactive"
    watcher, record = start()
    assert (watcher.compare(record, 0), machine.verbs) == ({}, [])


@pytest.mark.parametrize(("invocation", "verbs"), [("1", []), ("2", ["restart"])])
def test_the_undo_restarts_only_a_unit_that_the_step_has_restarted(tmp_path, start, machine, invocation, verbs):
    (tmp_path / "ca.pem").write_bytes(OLD.pem)
    machine.can_reload = "no"
    watcher, record = start(tmp_path / "ca.pem")
    (tmp_path / "ca.pem").write_bytes(NEW.pem)
    machine.invocation = invocation
    watcher.undo(record, 0)
    assert machine.verbs == verbs
